# shellcheck shell=bash disable=SC2154,SC2034
# The company's identity provider, with a private CA. Source this after containers.sh.
need node chromium

provider_address=10.53.0.2
issuer=https://$provider_address:8443

# start_provider BROWSER_URL [CLIENT_SECRET]: the certificate is for the provider and an ingress, not for etcd.
start_provider() {
  ip address add $provider_address dev lo
  openssl req -x509 -newkey rsa:2048 -noenc -subj /CN=company -addext "subjectAltName=IP:$provider_address" \
    -keyout "$work/company.pem" -out "$work/company.crt" 2>/dev/null
  cat "$work/company.crt" >>"$work/company.pem"
  company_ca=$(base64 -w0 "$work/company.crt")
  CLIENT_SECRET=${2:-} node deploy/tests/sign-in.d/provider.mjs "$issuer" "$1" "$work/company.pem" &>"$work/provider.log" &
  eventually curl -fsS --cacert "$work/company.crt" "$issuer/jwks"
}

# visit BROWSER_URL [ARGUMENT...]: see person.mjs.
visit() { ROOT_PASSWORD=$password timeout 600 node deploy/tests/sign-in.d/person.mjs "$(command -v chromium)" "$@"; }

# check_sign_on BROWSER_URL: needs clients.sh.
check_sign_on() {
  step "single sign-on"
  eventually ctl put config/common/Shop/Price 30
  eventually ctl put customers/carol 1
  visit "$1"
}

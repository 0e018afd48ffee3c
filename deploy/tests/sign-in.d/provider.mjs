// The company's identity provider. Any password works, and only ann is an editor.
//   usage: node provider.mjs ISSUER BROWSER_URL PEM_FILE     with CLIENT_SECRET, unless the client is public
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [issuer, browser, pem] = process.argv.slice(2);
const claims = name => ({ email: `${name}@example.com`, groups: name === 'ann' ? ['staff', 'editors'] : ['staff'] });

const provider = new Provider(issuer, {
  clients: [{
    client_id: 'etcd-browser',
    client_secret: process.env.CLIENT_SECRET || undefined,
    redirect_uris: [`${browser}/signin-oidc`],
    grant_types: ['authorization_code', 'refresh_token'],
    token_endpoint_auth_method: process.env.CLIENT_SECRET ? 'client_secret_post' : 'none',
  }],
  jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
  claims: { email: ['email', 'groups'] },
  conformIdTokenClaims: false,
  findAccount: (_, name) => ({ accountId: name, claims: () => ({ sub: name, ...claims(name) }) }),
  extraTokenClaims: (_, token) => claims(token.accountId),
  rotateRefreshToken: true,
  features: {
    resourceIndicators: { getResourceServerInfo: () => ({ scope: '', audience: 'etcd', accessTokenFormat: 'jwt', accessTokenTTL: 30 }) },
  },
});

// Its login page would load a font from the internet.
provider.use(async (context, next) => {
  await next();
  context.set('Content-Security-Policy', "style-src 'unsafe-inline'");
});
provider.on('grant.success', context => console.log(`granted ${context.oidc.params.grant_type}`));

const { hostname, port } = new URL(issuer);
createServer({ cert: readFileSync(pem), key: readFileSync(pem) }, provider.callback()).listen(port, hostname);

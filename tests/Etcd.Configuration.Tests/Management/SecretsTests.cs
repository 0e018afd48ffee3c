namespace Etcd.Configuration.Tests.Management;

/// <summary>Goal: masking hides secrets, and shows the settings that only mention one.</summary>
public sealed class SecretsTests
{
    [Theory]
    [InlineData("config/Db/Password", "x")]
    [InlineData("DBPASSWORD", "1234")]
    [InlineData("DB_PASS", "x")]
    [InlineData("ConnectionStrings:Shop", "x")]
    [InlineData("ConnectionStrings__Host", "x")]
    [InlineData("Passwords:max", "1234")]
    [InlineData("Jwt:Keys:0", "x")]
    [InlineData("Jwt:Key:Current", "x")]
    [InlineData("Tokens:github", "x")]
    [InlineData("ApiKeys:partner", "x")]
    [InlineData("APIKeyProd", "x")]
    [InlineData("apikeyprod", "x")]
    [InlineData("Cosmos:PrimaryKey", "x")]
    [InlineData("Vault:SecretId", "x")]
    [InlineData("AuthorizationHeader", "Token x")]
    [InlineData("Pepper", "x")]
    [InlineData("PagerDuty:RoutingKey", "e93facc04764012d7bfb002500d5d1a6")]
    [InlineData("Alerts:WebHookUrl", "https://ping.example/72f988bf-86f1-41af-91ab-2d7cd011db47")]
    [InlineData("SecretUrl", "https://a.example/72f988bf-86f1-41af-91ab-2d7cd011db47")]
    [InlineData("ApiKey:WeatherProvider", "e93facc04764012d7bfb002500d5d1a6")]
    [InlineData("SecretKeys:PaymentProvider", "x")]
    [InlineData("MS_SQL_PASSWORD", "12345678")]
    [InlineData("MS_SQL_PASS", "12345678")]
    [InlineData("DbPass:Primary", "x")]
    [InlineData("DBpass", "x")]
    [InlineData("AUTHTOKENGITHUB", "x")]
    [InlineData("app.env", "SMTPPASS=x")]
    [InlineData("HmacKeyBase64", "x")]
    [InlineData("SaltHex", "x")]
    [InlineData("TokenValue", "x")]
    [InlineData("Card:Pin", "1234")]
    [InlineData("MaxTokens", "hunter2")]
    [InlineData("Slack:WebhookUrl", "x")]
    [InlineData("Webhooks:0:Url", "x")]
    [InlineData("Db", "Host=h;Pwd=x")]
    [InlineData("Db", "Host=h;PartitionKey=a;AccountKey=x")]
    [InlineData("Cache", "redis://:x@host")]
    [InlineData("Errors", "https://abc@sentry.example/1")]
    [InlineData("Alerts:Url", "https://hooks.slack.example/services/T0/B0/abc")]
    [InlineData("Alerts:Url", "https://chat.example/api/webhooks/1/abc")]
    [InlineData("Alerts:Url", "https://example.com/notify/x8Kq2LmN4pR7sT1vW9yZ")]
    [InlineData("Function", "https://f.example/api/run?code=abc")]
    [InlineData("Blob", "https://b.example/a?sv=1&sig=abc")]
    [InlineData("TokenUrl", "https://a.example/?access_token=abc")]
    [InlineData("Header", "Basic dXNlcjpodW50ZXIy")]
    [InlineData("app.json", """{"ClientSecret": "x"}""")]
    [InlineData("app.yaml", "a:\n  pepper:\n    x")]
    [InlineData("Transforms/0/Set", "hunter")]
    [InlineData("c@history/Transforms/0/Set@value", "hunter")]
    [InlineData("Routes", "[{\"RequestHeader\": \"X-Api-Key\", \"Set\": \"x\"}]")]
    [InlineData("Pod", "env:\n- name: DB_PASSWORD\n  value: x")]
    [InlineData("Tokens.json", "{\"1\": \"x\"}")]
    [InlineData("Xml", "<db><password>x</password></db>")]
    [InlineData("Xml", "<add name=\"ApiKey\" value=\"x\"/>")]
    [InlineData("Run", "tool --password x")]
    [InlineData("Run", "curl -u ann:x host")]
    [InlineData("Db", "app:x@tcp(db:3306)/shop")]
    [InlineData("Db", "jdbc:oracle:thin:app/x@db:1521/shop")]
    [InlineData("Db", "postgres://app:12/x@db/shop")]
    [InlineData("Proxy", "http://app:a/b@proxy")]
    [InlineData("Registry:Auth", "x")]
    [InlineData("Headers:Cookie", "x")]
    [InlineData("DB_PW", "x")]
    [InlineData("Mail", "SG.aaaaaaaaaaaaaaaaaaaaaa")]
    public void A_secret_is_masked(string name, string value) => Assert.True(new EtcdSettingChange(name, null, value).IsSecret);

    [Theory]
    [InlineData("password, pass word, passwd, passwrd, passw, pasword, passwort, pass, pwd, pw, psw, pswd, pswrd, pwrd, pword")]
    [InlineData("pass phrase, pass code, pass key, pin, pin code, secret, client secret, credentials, creds, cred")]
    [InlineData("key, api key, private key, token, auth token, access token, pat, sas, psk, hmac, salt, pepper, signature, sig")]
    [InlineData("connection string, conn string, conn str, dsn, mnemonic, totp seed")]
    [Trait("Category", "CI")]
    public void A_secret_is_masked_in_every_spelling(string names) => Assert.Empty(
        from name in names.Split(", ")
        from owner in (string[])["", "db ", "smtp ", "my sql ", "admin ", "standby "]
        from qualifier in (string[])["", " 2", " prod", " old"]
        from spelling in Spellings(owner + name + qualifier)
        where !EtcdSecrets.LooksSecret(spelling, "x")
        select spelling);

    [Fact]
    public void A_name_that_ends_in_a_credential_is_masked_in_every_spelling() => Assert.Empty(
        from name in "basic auth, auth header, session cookie, service jwt, access code, recovery codes, seed phrase".Split(", ")
        from spelling in Spellings(name)
        where !EtcdSecrets.LooksSecret(spelling, "x")
        select spelling);

    [Theory]
    [InlineData("bypass, compass, overpass, lowpass, passenger, pass through, passport, passive, passes, passwordless, secretary")]
    [InlineData("keycloak, keyboard, keyword, tokenizer, stopword, spin, ping, mapping, compat, path, pattern, signal, kansas, credit, author")]
    public void An_ordinary_word_is_shown_in_every_spelling(string names) => Assert.Empty(
        from name in names.Split(", ")
        from spelling in Spellings(name).Concat(Spellings(name + " 2"))
        from key in (string[])[spelling, $"Shop_{spelling}", $"{spelling}:Title"]
        where EtcdSecrets.LooksSecret(key, "x")
        select key);

    [Theory]
    [InlineData("MaxTokens", "4096")]
    [InlineData("OpenAI:OutputTokens", "100")]
    [InlineData("PartitionKey", "tenant")]
    [InlineData("Rabbit:RoutingKey", "orders")]
    [InlineData("Password:RequiredLength", "8")]
    [InlineData("Password:RequiredUniqueChars", "1")]
    [InlineData("Password:RequireDigit", "True")]
    [InlineData("config/FeatureManagement/PasswordlessLogin", "True")]
    [InlineData("config/FeatureManagement/PasswordReset", "on")]
    [InlineData("FeatureManagement:PasswordlessLogin:EnabledFor:0:Name", "Percentage")]
    [InlineData("Auth:TokenLifetime", "00:05:00")]
    [InlineData("Auth:TokenEndpoint", "https://login.example/72f988bf-86f1-41af-91ab-2d7cd011db47/oauth2/token")]
    [InlineData("ApiKey:HeaderName", "X-Api-Key")]
    [InlineData("KeyVault:Uri", "https://vault.example/")]
    [InlineData("Redis:KeyPrefix", "shop")]
    [InlineData("Keycloak:Realm", "shop")]
    [InlineData("Proxy:Bypass", "https://host:443/a@b")]
    [InlineData("Shop:Price", "12")]
    [InlineData("Logging:LogLevel:Microsoft.AspNetCore.Authorization", "Warning")]
    [InlineData("Logging/LogLevel/System.Text.Json", "Warning")]
    [InlineData("FeatureManagement:Beta:EnabledFor:0:Parameters:Value", "50")]
    [InlineData("Services:Auth", "http://auth:8080/api")]
    [InlineData("app.json", "{\"Auth\": {\"Realm\": \"shop\"}}")]
    [InlineData("ConnectionStrings:Db", "Server=db;Integrated Security=true")]
    [InlineData("ConnectionStrings:Cache", "cache:6379")]
    [InlineData("ConnectionStrings:Compass", "cache:6379")]
    public void A_harmless_value_is_shown(string name, string value) => Assert.False(new EtcdSettingChange(name, null, value).IsSecret);

    [Theory]
    [InlineData("Host=db;Port=5432;Username=app;Password=#;SSL Mode=Require", "hunter=")]
    [InlineData("Server=tcp:db.example,1433; Initial Catalog=shop; User ID=a@b; Pwd=#;", "hunter=")]
    [InlineData("host=db user=app password=# dbname=shop", "hunter=")]
    [InlineData("cache:6379,other:6380,password=#,ssl=true", "hunter=")]
    [InlineData("postgres://app:#@db:5432/shop?sslmode=require", "hunter=")]
    [InlineData("mongodb://app:#@a:27017,b:27017/shop?replicaSet=rs", "hunter=")]
    [InlineData("jdbc:mysql://db/shop?user=app&password=#", "hunter=")]
    [InlineData("nats://#@bus:4222", "hunter=")]
    [InlineData("Endpoint=sb://bus.example/;SharedAccessKeyName=Send;SharedAccessKey=#", "hunter=")]
    [InlineData("DefaultEndpointsProtocol=https;AccountName=shop;AccountKey=#", "hunter=")]
    [InlineData("Endpoints=http://a:2379,http://b:2379;Username=app;Password=#", "hunter=")]
    [InlineData("Host=db;Password=#;Port=1", "\"a;Port=2;\"\"b\"")]
    [InlineData("Host=db;Password=#;Port=1", "'a;Port=2'")]
    [InlineData("Host=db;Password=#;Port=1", "{a}};Port=2}")]
    public void A_connection_string_loses_only_its_credentials(string form, string secret) => Assert.Equal(
        form.Replace("#", "(secret)", StringComparison.Ordinal),
        new EtcdSettingChange("config/ConnectionStrings/Db", null, form.Replace("#", secret, StringComparison.Ordinal)).Mask().NewValue);

    [Theory]
    [InlineData("ConnectionStrings:Db", "Host=db;Password=hun;ter")]
    [InlineData("ConnectionStrings:Db", "Host=db;Password=hun;ter=2")]
    [InlineData("ConnectionStrings:Db", "Host=db;Password=\"hun;Port=1")]
    [InlineData("ConnectionStrings:Db", "Host=db;Magic=hunter")]
    [InlineData("ConnectionStrings:Db", "Host=db Password=hunter;Port=1")]
    [InlineData("ConnectionStrings:Db", "Data Source=app/hunter@db")]
    [InlineData("ConnectionStrings:Db", "Endpoint=https://a.example/?sig=hunter")]
    [InlineData("ConnectionStrings:Db", "cache:6379,password=hun,ter")]
    [InlineData("ConnectionStrings:Db", "postgres://app:hun@ter@db/shop")]
    [InlineData("ConnectionStrings:Db", "postgres://app:12/hunter@db")]
    [InlineData("ConnectionStrings:Db", "https://a.example/hunter")]
    [InlineData("ConnectionStrings:Db", "hunter")]
    [InlineData("Password", "Host=hunter")]
    [InlineData("ConnectionStrings:Db:Password", "hunter:2024")]
    public void An_uncertain_connection_string_is_hidden_whole(string name, string value) =>
        Assert.Equal("(secret)", new EtcdSettingChange(name, null, value).Mask().NewValue);

    [Theory]
    [InlineData("Host=a;Pasword=x", "(secret)")]
    [InlineData("Host=a;Integrated Security=true", "Host=a;Integrated Security=true")]
    public void A_value_that_replaces_a_secret_is_shown_only_if_it_parses(string value, string shown) =>
        Assert.Equal(shown, new EtcdSettingChange("Db", "Host=a;Password=x", value).Mask().NewValue);

    [Theory]
    [InlineData("Pepper", true)]
    [InlineData("Tokens", true)]
    [InlineData("MaxTokens", false)]
    [InlineData("PasswordlessLogin", false)]
    public void A_name_can_be_judged_alone(string name, bool isSecret) => Assert.Equal(isSecret, EtcdSecrets.LooksSecret(name, null));

    [Theory]
    [InlineData("GlobalConfiguration:RequestIdKey", "X-Request-Id", false)]
    [InlineData("Billing:DefaultPlanKey", "free", false)]
    [InlineData("Search:Auth", "APIKey", false)]
    [InlineData("Authorization:AccessTokenLifeTime", "00:30:00", false)]
    [InlineData("Identity:Password:History", "4", false)]
    [InlineData("Webhooks:Sinks:0:Name", "Run Task", false)]
    [InlineData("ConnectionStrings:Redis", "localhost", false)]
    [InlineData("ConnectionStrings:Blobs", "UseDevelopmentStorage=true", false)]
    [InlineData("ConnectionStrings:Db", "Host=db;Username=app;Password=", false)]
    [InlineData("Database:LiteDbConnectionString", "Filename=App_Data/database.db", false)]
    [InlineData("Events:ConnectionString", "esdb://localhost:2113?tls=false", false)]
    [InlineData("Consumers:WebhookConsumer:Queue", "webhook_orders_file_created", false)]
    [InlineData("Webhooks:Created:PayloadUrl", "https://shop.example/webhooks/created", false)]
    [InlineData("Client:SecretBinding:Ownership", "External", false)]
    [InlineData("CredentialsByTenant:Acme", "swordfish", true)]
    [InlineData("PasswordReset:Theme", "dark", false)]
    [InlineData("PasswordOptions:Default", "P@ssw0rd!", true)]
    [InlineData("Tracing:RequestIdKey", "X-B3-TraceId", false)]
    [InlineData("Authorization:Permissions", "platform:asset:read;content:read;licensing:issue", false)]
    [InlineData("Events:ConnectionString", "esdb://admin:changeit@localhost:2113?tls=false", true)]
    [InlineData("Webhooks:Chat", "https://hooks.example/services/T01/B02/q8Zk2LmXw4Rt7YbN1cVd", true)]
    [InlineData("Zapier:Url", "https://hooks.zapier.com/hooks/catch/1234567/3abcxyz/", true)]
    [InlineData("Webhooks:Token", "k#9!x-2v", true)]
    [InlineData("ConnectionStrings:Oracle", "scott/tiger@orcl", true)]
    [InlineData("Headers:Authorization", "a8K-f93-jLq", true)]
    [InlineData("Tokens:Build", "hunter2", true)]
    [InlineData("TOKEN_GITHUB", "x7Kp2-9fQz", true)]
    [InlineData("SecretKeys:Stripe", "hunter", true)]
    [InlineData("Jwt:Keys:0:Value", "my signing phrase 2024!", true)]
    [InlineData("PINCODE", "1234", true)]
    [InlineData("Db:Password:Production", "hunter", true)]
    [InlineData("ConnectionStrings:Db", "Host=db;Password=a", true)]
    [InlineData("ConnectionStrings:Db", "pwd=hunter", true)]
    [InlineData("Db:Password", "hunter", true)]
    [InlineData("DB_PASS_PROD", "hunter", true)]
    [InlineData("Passwords:ann", "hunter", true)]
    [InlineData("Partner:ApiKeys:0", "hunter", true)]
    [InlineData("Card:Pin", "1234", true)]
    [InlineData("Jwt:Key", "my long key", true)]
    [InlineData("Auth:Key", "ThisIsMySecretKey", true)]
    [InlineData("Auth:Key", "a phrase that is long enough to sign with", true)]
    [InlineData("Consul:Token", "txpcKiUhbVoudgRrCxDTrKRVWG", true)]
    [InlineData("Consul:Token", "qzkxwvjhtrplmnbd", true)]
    [InlineData("Consul:Token", "QAZEXWUJHTRPLMOBD", true)]
    [InlineData("Consul:Token", "hunter2", true)]
    [InlineData("Search:MasterKey", "correct-horse-battery-staple", true)]
    [InlineData("Wifi:Psk", "correct-horse-battery-staple", true)]
    [InlineData("DB_PASSWORD_READONLY", "hunter", true)]
    [InlineData("Secrets:Partner:Login", "hunter", true)]
    [InlineData("Db:Password", "123", true)]
    [InlineData("HASHSALT", "hunter", true)]
    public void Only_a_probable_secret_is_reported_as_plaintext(string name, string value, bool isReported) =>
        Assert.Equal(isReported ? [name] : [], EtcdSecrets.FindPlaintext(new Dictionary<string, string?> { [name] = value }));

    [Theory]
    [InlineData("X-Api-Key", true)]
    [InlineData("X-Region", false)]
    public void A_header_is_reported_as_plaintext_by_its_label(string header, bool isReported) => Assert.Equal(
        isReported ? ["Transforms:0:Set"] : [],
        EtcdSecrets.FindPlaintext(new Dictionary<string, string?> { ["Transforms:0:RequestHeader"] = header, ["Transforms:0:Set"] = "hunter" }));

    // For "db pass": dbpass, DBPASS, DbPass, dbPass and Dbpass, and the same with each separator.
    private static IEnumerable<string> Spellings(string words) =>
        from separator in (string[])["", "_", "-", "."]
        let lower = words.Replace(" ", separator, StringComparison.Ordinal)
        let pascal = string.Join(separator, words.Split(' ').Select(Capitalize))
        from spelling in (string[])[lower, lower.ToUpperInvariant(), pascal, lower[0] + pascal[1..], Capitalize(lower)]
        select spelling;

    private static string Capitalize(string word) => char.ToUpperInvariant(word[0]) + word[1..];
}

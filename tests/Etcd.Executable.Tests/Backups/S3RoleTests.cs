using System.Collections.Concurrent;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Etcd.Executable.Tests.Backups;

/// <summary>
/// Goal: the server, etcdctl and etcdutl reach S3 through IAM roles and SSO. Method: their programs (in CI, the native server) against a local mock
/// of S3, STS and SSO. The mock issues an access key named after the role, and S3 accepts only the role "key".
/// </summary>
public sealed class S3RoleTests : IAsyncLifetime
{
    private const string Role = "arn:aws:iam::123456789012:role/";

    private readonly TempFolder _folder = new();
    private readonly ConcurrentQueue<string> _assumed = new();
    private FakeS3 _store = null!;
    private Dictionary<string, string> _environment = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _store = await FakeS3.StartAsync();
        _store.Fault = async http => await AnswerAsSsoAsync(http) || await AnswerAsStsAsync(http);
        // If these did not exist, the SDK would read the user's own files.
        await File.WriteAllTextAsync(_folder.File("config"), "", Token);
        await File.WriteAllTextAsync(_folder.File("credentials"), "", Token);
        _environment = new()
        {
            ["AWS_ENDPOINT_URL_STS"] = _store.Url,
            ["AWS_ENDPOINT_URL_SSO"] = _store.Url,
            ["AWS_ENDPOINT_URL_SSO_OIDC"] = _store.Url,
            ["HOME"] = _folder.Path,
            ["AWS_CONFIG_FILE"] = _folder.File("config"),
            ["AWS_SHARED_CREDENTIALS_FILE"] = _folder.File("credentials"),
            ["AWS_PROFILE"] = "default",
            ["AWS_ACCESS_KEY_ID"] = "",
            ["AWS_WEB_IDENTITY_TOKEN_FILE"] = "",
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            // If the endpoint above were ignored, the request would still not leave this machine.
            ["https_proxy"] = _store.Url,
            ["no_proxy"] = "127.0.0.1",
        };
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_web_identity_works_once_its_token_is_valid()
    {
        _environment["AWS_REGION"] = "eu-west-1";
        _environment["AWS_ROLE_ARN"] = Role + "key";
        _environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = _folder.File("token");
        await File.WriteAllTextAsync(_folder.File("token"), "expired", Token);
        CommandResult refused = await UtlAsync("list");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("AccessDenied was asked for", refused.Stderr, StringComparison.Ordinal);

        await CheckProgramsAsync(fix: () => File.WriteAllTextAsync(_folder.File("token"), "valid", Token));
        Assert.Equal(["key by token valid"], _assumed.Distinct());
    }

    [Fact]
    public async Task A_chain_of_role_profiles_works_once_it_is_configured()
    {
        string profiles = $"""
            [default]
            role_arn = {Role}key
            source_profile = middle
            external_id = agreed
            [profile middle]
            role_arn = {Role}middle
            source_profile = user
            [profile user]
            aws_access_key_id = user
            aws_secret_access_key = dummy
            """;
        await CheckProgramsAsync(fix: () => File.WriteAllTextAsync(_folder.File("config"), profiles, Token));
        Assert.Equal(["middle by user", "key by middle agreed"], _assumed.Distinct());
    }

    [Theory]
    [InlineData("valid", 1)]
    [InlineData("expired", -1)]
    public async Task An_sso_profile_works_after_the_login_and_renews_its_token(string token, int hoursLeft)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "The SDK would use the token cache in the user's own profile.");
        string profile = """
            [default]
            sso_session = company
            sso_account_id = 123456789012
            sso_role_name = key
            [sso-session company]
            sso_start_url = https://company.invalid/start
            sso_region = eu-west-1
            """;
        await File.WriteAllTextAsync(_folder.File("config"), profile, Token);
        CommandResult refused = await UtlAsync("list");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("aws sso login", refused.Stderr, StringComparison.Ordinal);

        // What "aws sso login" leaves. The file's name is the SHA-1 of the session's name.
        string cache = Path.Combine(Directory.CreateDirectory(_folder.File(".aws/sso/cache")).FullName, "71b21161ffa1e6516bcc072aaf5ef38cbe85b511.json");
        string login = $$"""
            {
              "startUrl": "https://company.invalid/start", "region": "eu-west-1", "clientId": "id", "clientSecret": "dummy",
              "accessToken": "{{token}}", "expiresAt": "{{DateTime.UtcNow.AddHours(hoursLeft):s}}Z",
              "refreshToken": "refresh", "registrationExpiresAt": "{{DateTime.UtcNow.AddDays(1):s}}Z"
            }
            """;
        await CheckProgramsAsync(fix: () => File.WriteAllTextAsync(cache, login, Token));
        Assert.Equal([hoursLeft > 0 ? "key by sso valid" : "key by sso renewed"], _assumed.Distinct());
    }

    /// <summary>Starts the server without usable credentials; after the fix, all three programs must work.</summary>
    private async Task CheckProgramsAsync(Func<Task> fix)
    {
        await using var server = ServerProcess.Create(
            ServerProgram.Ours, "--archive", _store.Location.Name, "--archive-s3-endpoint", _store.Url, "--start-empty");
        server.Environment = _environment;
        await server.StartAsync(Token);
        await CtlProgram.Own.RunAsync(["--endpoints", server.Endpoint, "put", "k", "v"], "", Token);
        await server.Process.WaitForLineAsync("the archive cannot be written", Token);
        await fix();
        await server.Process.WaitForLineAsync("the archive is written again", Token);
        await server.Process.WaitUntilAsync("the archive", async () => (await UtlAsync("verify")).ExitCode == 0, Token);

        await using CapturedProcess ctl = CtlProgram.Own.StartReading(
            ["--endpoints", server.Endpoint, "restore", "--archive", _store.Location.Name, "--s3-endpoint", _store.Url, "--to", "2", "--dry-run"],
            _environment);
        ctl.EndInput();
        CommandResult result = await ctl.WaitForExitAsync(Token);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private Task<CommandResult> UtlAsync(string command) =>
        UtlProgram.TryAsync(_environment, "archive", command, _store.Location.Name, "--s3-endpoint", _store.Url);

    private async Task<bool> AnswerAsSsoAsync(HttpContext http)
    {
        switch (http.Request.Path.Value)
        {
            case "/token":
                await http.Response.WriteAsync("""{"accessToken": "renewed", "expiresIn": 3600, "refreshToken": "refresh"}""");
                return true;
            case "/federation/credentials":
                string role = http.Request.Query["role_name"].ToString();
                _assumed.Enqueue($"{role} by sso {http.Request.Headers["x-amz-sso_bearer_token"]}");
                await http.Response.WriteAsync($$"""
                    {
                      "roleCredentials": {
                        "accessKeyId": "{{role}}", "secretAccessKey": "dummy", "sessionToken": "session",
                        "expiration": {{DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds()}}
                      }
                    }
                    """);
                return true;
            default:
                return false;
        }
    }

    private async Task<bool> AnswerAsStsAsync(HttpContext http)
    {
        if (http.Request.Method != "POST")
            return http.Request.Headers["x-amz-security-token"] != "session" && await FakeS3.RefuseAsync(http, 403, "InvalidToken");

        IFormCollection form = await http.Request.ReadFormAsync();
        if (form["WebIdentityToken"] == "expired")
            return await FakeS3.RefuseAsync(http, 403, "AccessDenied");

        (string action, string role) = (form["Action"].ToString(), form["RoleArn"].ToString()[Role.Length..]);
        // AWS4-HMAC-SHA256 Credential=user/20260101/us-east-1/sts/aws4_request, ...
        string caller = action == "AssumeRole" ? http.Request.Headers.Authorization.ToString().Split('=', '/')[1] : $"token {form["WebIdentityToken"]}";
        _assumed.Enqueue($"{role} by {caller} {form["ExternalId"]}".TrimEnd());
        await http.Response.WriteAsync($"""
            <{action}Response><{action}Result>
              <Credentials>
                <AccessKeyId>{role}</AccessKeyId><SecretAccessKey>dummy</SecretAccessKey><SessionToken>session</SessionToken>
                <Expiration>{DateTime.UtcNow.AddHours(1):O}</Expiration>
              </Credentials>
              <AssumedRoleUser><Arn>arn:aws:sts::123456789012:assumed-role/{role}/test</Arn></AssumedRoleUser>
            </{action}Result></{action}Response>
            """);
        return true;
    }
}

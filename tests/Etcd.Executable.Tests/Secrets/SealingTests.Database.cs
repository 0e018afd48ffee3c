using System.Diagnostics;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Etcd.AppHost.Tests.Telemetry;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Npgsql;

namespace Etcd.Executable.Tests.Secrets;

/// <content>Two instances query a real PostgreSQL while their password and their key change.</content>
public sealed partial class SealingTests
{
    private const string Layer = "config/Orders@Production/";

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("sh", "pg_config", "setpriv")]
    public async Task A_database_password_is_rolled_out_replaced_and_reverted_and_its_key_rotated_without_a_failed_query_or_a_leak()
    {
        int port = FreePorts.Take(), spans = 0;
        using var database = new TempFolder();
        string[] users = ["first", "second", "third"];
        await using CapturedProcess postgres = Postgres.Start(database, port, users.Select(user => $"CREATE USER {user} PASSWORD '{_secretMarkers[user]}'"));
        await postgres.WaitForLineAsync(Postgres.Ready, Cancel);
        await Assert.ThrowsAsync<PostgresException>(() => QueryAsync(ConnectionOf("first") + "x"));

        await using OtlpReceiver telemetry = await OtlpReceiver.StartAsync();
        await using var etcd = ServerProcess.Create(ServerProgram.Ours, "--archive", _folder.File("archive"), "--audit-log=stdout", "--log-level=debug");
        etcd.Environment = new Dictionary<string, string> { ["OTEL_EXPORTER_OTLP_ENDPOINT"] = telemetry.Address, ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf" };
        await etcd.StartAsync(Cancel);
        using var listener = new ActivityListener
        {
            ShouldListenTo = static _ => true,
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = span => _secretMarkers.Search(
                $"span {Interlocked.Increment(ref spans)}", span.DisplayName + span.StatusDescription + string.Concat(span.TagObjects.Concat(span.Events.SelectMany(static e => e.Tags)))),
        };
        ActivitySource.AddActivityListener(listener);
        var log = new FakeLogCollector();

        await ImportAsync(await SealAsync(ConnectionOf("first") + "\n"));
        await using Service one = new(etcd.ClientUrl, _private, _folder.File("one"), log), two = new(etcd.ClientUrl, _private, _folder.File("two"), log);
        await UntilStatusAsync("held by 2 of 2 instances, used by 2");
        await UntilQueriesAsync("first");

        string second = await SealAsync(ConnectionOf("second"));
        await ImportAsync(second, "--stages=1,100%", "--bake=1s", "--wait");
        await UntilQueriesAsync("second");
        await ConfigAsync("diff", _folder.File("settings.json"));
        await ImportAsync(await SealAsync(ConnectionOf("third")), "--wait", "--show-secrets");
        await UntilQueriesAsync("third");
        await ConfigAsync("revert", Regex.Match(await ConfigAsync("history", "--show-secrets"), @"\d+").Value, "--wait");
        await UntilQueriesAsync("second");

        using var next = RSA.Create(2048);
        string oldId = EtcdSealingKey.Read(_public).Id, newId = EtcdSealingKey.Read(_folder.Write("orders.pem", next.ExportSubjectPublicKeyInfoPem())).Id;
        string resealed = await SealAsync(second, 0, "--reseal-with", _private);
        Assert.Contains($"sealed for the key {newId}", await EtcdctlAsync(
            ["--endpoints", etcd.ClientUrl, "config", "import", Layer, "-", "--format=env", "--dry-run"], $"ConnectionStrings__Db={resealed}", 1));
        await File.AppendAllTextAsync(_private, next.ExportPkcs8PrivateKeyPem(), Cancel);
        await UntilStatusAsync($"{newId}: held by 2 of 2 instances, unused");
        await ImportAsync(resealed, "--wait", "--overwrite-manual-edits");
        await UntilStatusAsync($"{oldId}: held by 2 of 2 instances, unused");
        File.Move(_folder.Write("next.key", next.ExportPkcs8PrivateKeyPem()), _private, overwrite: true);
        await UntilAsync(async () => !(await ConfigAsync("status", "-w=json")).Contains(oldId, StringComparison.Ordinal));
        await UntilQueriesAsync("second");

        // Finding the last ciphertext shows that the search can read each place.
        Assert.Contains(resealed, await ConfigAsync("export"));
        await EtcdctlAsync(["--endpoints", etcd.ClientUrl, "snapshot", "save", _folder.File("snapshot")]);
        await UntilAsync(() => SearchFiles(_folder.File("archive")).Contains(resealed, StringComparison.Ordinal));
        await telemetry.WaitForAsync("traces", "Txn");
        _secretMarkers.Search("the member's log", (await etcd.TerminateAsync(Cancel)).Output);
        Assert.All([etcd.DataFolder, _folder.File("snapshot"), _folder.File("one")], place => Assert.Contains(resealed, SearchFiles(place)));

        await using Service restarted = new(etcd.ClientUrl, _private, _folder.File("one"), log, TimeSpan.FromSeconds(5));
        await restarted.UntilQueryAsync("second");
        SearchFiles(_folder.Path);
        SearchFiles(database.Path);
        _secretMarkers.Search("the member's spans", string.Concat(telemetry.Received("traces")));
        _secretMarkers.Search("the logs", string.Concat(log.GetSnapshot().Select(static record => record.Message + record.Exception).Concat(postgres.Lines)));
        Assert.True(spans > 0 && log.Count > 0);
        _secretMarkers.AssertNoLeak();

        // Without a pool, each query signs in.
        string ConnectionOf(string user) => $"Host=127.0.0.1;Port={port};Database=postgres;Pooling=false;Timeout=120;Username={user};Password={_secretMarkers[user]}";

        Task<string> ConfigAsync(string command, params string[] rest) =>
            EtcdctlAsync(["--endpoints", etcd.ClientUrl, "--command-timeout=1m", "config", command, Layer, .. rest]);

        Task ImportAsync(string value, params string[] flags) =>
            ConfigAsync("import", [_folder.Write("settings.json", $$"""{ "ConnectionStrings": { "Db": "{{value}}" } }"""), .. flags]);

        Task UntilStatusAsync(string text) => UntilAsync(async () => (await ConfigAsync("status")).Contains(text, StringComparison.Ordinal), text);

        Task UntilQueriesAsync(string user) => Task.WhenAll(one.UntilQueryAsync(user), two.UntilQueryAsync(user));
    }

    private static async Task<string?> QueryAsync(string? connectionString)
    {
        await using var connection = new NpgsqlConnection(connectionString);
        await connection.OpenAsync(Cancel);
        await using var query = new NpgsqlCommand("SELECT current_user::text", connection);
        return (string?)await query.ExecuteScalarAsync(Cancel);
    }

    private string SearchFiles(string path)
    {
        try
        {
            if (Directory.Exists(path))
                return string.Concat(Directory.GetFileSystemEntries(path).Select(SearchFiles));
            byte[] content = File.ReadAllBytes(path);
            return _secretMarkers.Search(path, content is [0x1f, 0x8b, 8, ..] ? new GZipStream(new MemoryStream(content), CompressionMode.Decompress) : new MemoryStream(content));
        }
        catch (FileNotFoundException)
        {
            // A temporary file that was renamed.
            return "";
        }
    }

    /// <summary>Queries without a pause. The first failure fails the test.</summary>
    private sealed class Service : IAsyncDisposable
    {
        private readonly IHost _host;
        private readonly Task _querying;
        private volatile string? _user;
        private volatile bool _isStopping;

        public Service(string etcd, string keyFile, string lastKnownGood, FakeLogCollector log, TimeSpan? loadTimeout = null)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { ApplicationName = "Orders", Args = [$"--ConnectionStrings:etcd={etcd}", $"--Aspire:Etcd:Configuration:PrivateKeyFile={keyFile}"] });
            builder.Logging.SetMinimumLevel(LogLevel.Trace).AddProvider(new FakeLoggerProvider(log));
            builder.AddEtcdConfiguration(
                "etcd",
                settings => (settings.UseLayers, settings.ReportStatus, settings.LastKnownGoodFile, settings.LoadTimeout) = (true, true, lastKnownGood, loadTimeout ?? Patience),
                source => source.InstanceName = Path.GetFileName(lastKnownGood));
            _host = builder.Build();
            _querying = RunAsync(builder.Configuration);
        }

        public async Task UntilQueryAsync(string user)
        {
            _user = null;
            await UntilAsync(() => _user == user || _querying.IsCompleted);
            Assert.Null(_querying.Exception);
        }

        public async ValueTask DisposeAsync()
        {
            _isStopping = true;
            await _host.StopAsync(Cancel);
            _host.Dispose();
            await _querying;
        }

        private async Task RunAsync(ConfigurationManager configuration)
        {
            await _host.StartAsync(Cancel);
            while (!_isStopping)
                _user = await QueryAsync(configuration.GetConnectionString("Db"));
        }
    }
}

using System.Diagnostics;
using Etcd.Bench.AppHost;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Bench.Features;

/// <summary>Running etcdctl and etcdutl, each side its own, and starting Etcd.Testing and the AppHost.</summary>
internal static class ProgramFeatures
{
    private const string AppHostCluster = "bench-features";
    private const int AppHostPortBase = 22000;

    public static Feature[] All { get; } =
    [
        new("etcdctl-put", 1000, "keys", static scene => RunCtlAsync(scene, "put", scene.Prefix + "0", FeatureScene.Value)),
        new("etcdctl-list", 1000, "keys", static scene => RunCtlAsync(scene, "get", "--prefix", scene.Prefix)),
        new("etcdctl-snapshot", 2000, "keys", async static scene => new([(await PrepareSnapshotAsync(scene)).SaveAsync])) { IsLocal = true },
        new("etcdutl-restore", 2000, "keys", RestoreAsync) { IsLocal = true },
        new("test-server", 1, "tests at once", static scene => TestAsync(scene, UseServerAsync)) { IsLocal = true, IsOursOnly = true },
        new("test-cluster", 1, "tests at once", static scene => TestAsync(scene, UseClusterAsync)) { IsLocal = true, IsOursOnly = true },
        new("apphost", 1000, "keys", StartAppHostAsync) { IsLocal = true, IsOursOnly = true },
    ];

    private static async Task<FeatureLoad> RunCtlAsync(FeatureScene scene, params string[] command)
    {
        await scene.FillAsync();
        string ctl = await scene.Stage.FindAsync(OurProgram.Ctl, scene.Stop);
        return new([() => RunAsync(ctl, ["--endpoints", string.Join(',', scene.Urls), .. command], scene.Stop)]);
    }

    // On a member of its own, because the cluster's snapshot would have the history of all earlier features.
    private static async Task<(string File, Func<Task> SaveAsync)> PrepareSnapshotAsync(FeatureScene scene)
    {
        var member = RunningServer.StartHealthy(scene.Stage.Server.Side, 1, scene.Stage.Folder, "snapshot", scene.Stop);
        scene.Defer(member.Dispose);
        string url = $"http://127.0.0.1:{member.Members[0].Port}";
        await FillAsync(scene, url);
        string ctl = await scene.Stage.FindAsync(OurProgram.Ctl, scene.Stop);
        string file = Path.Combine(scene.Stage.Folder, "snapshot.db");
        return (file, () => RunAsync(ctl, ["--endpoints", url, "snapshot", "save", file], scene.Stop));
    }

    private static async Task<FeatureLoad> RestoreAsync(FeatureScene scene)
    {
        (string file, Func<Task> saveAsync) = await PrepareSnapshotAsync(scene);
        await saveAsync();
        string utl = await scene.Stage.FindAsync(OurProgram.Utl, scene.Stop);
        string restored = Path.Combine(scene.Stage.Folder, "restored");
        return new([() => RunAsync(utl, ["snapshot", "restore", file, "--data-dir", restored], scene.Stop)])
        {
            ResetAsync = () => Task.Run(() => Directory.Delete(restored, recursive: true), scene.Stop),
        };
    }

    // An operation is a whole test: it starts its store, writes a key, and stops the store.
    private static Task<FeatureLoad> TestAsync(FeatureScene scene, Func<CancellationToken, Task> test) =>
        scene.CallersAsync(_ => Task.FromResult<Func<Task>>(() => Task.Run(() => test(scene.Stop), scene.Stop)));

    private static async Task UseServerAsync(CancellationToken stop)
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(null, stop);
        await using EtcdClient client = server.CreateClient();
        await client.Kv.PutAsync("key", FeatureScene.Value, null, stop);
    }

    private static async Task UseClusterAsync(CancellationToken stop)
    {
        await using EtcdTestCluster cluster = await EtcdTestCluster.StartAsync(cancellationToken: stop);
        await using EtcdClient client = cluster.CreateClient();
        await client.Kv.PutAsync("key", FeatureScene.Value, null, stop);
    }

    // An operation starts it with the data of an earlier start, until the dashboard, three members and the browser are ready.
    private static async Task<FeatureLoad> StartAppHostAsync(FeatureScene scene)
    {
        string project = Path.Combine(Repository.Root, "AppHost");
        string[] command =
        [
            await scene.Stage.FindAsync(OurProgram.AppHost, scene.Stop),
            "--no-samples", "--cluster", AppHostCluster, "--port-base", $"{AppHostPortBase}",
        ];
        ProcessFamily? app = null;
        DirectoryInfo data = Directory.CreateDirectory(Path.Combine(project, ".data", AppHostCluster));
        scene.Defer(() => data.Delete(recursive: true));
        await StartAsync("--fresh");
        await FillAsync(scene, $"http://127.0.0.1:{AppHostPortBase}");
        await StopAsync();
        return new([() => StartAsync()]) { ResetAsync = StopAsync };

        Task StartAsync(params string[] options)
        {
            app = new ProcessFamily(project, [.. command, .. options]);
            scene.Defer(app.Dispose);
            return app.ReadAsync("To put a key: ", scene.Stop);
        }

        Task StopAsync() => app!.TerminateAsync(scene.Stop);
    }

    private static async Task FillAsync(FeatureScene scene, string url)
    {
        await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = [url] });
        await scene.FillAsync(client);
    }

    private static async Task RunAsync(string program, string[] arguments, CancellationToken stop)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using Process process = Process.Start(start)!;
        Task<string> errors = process.StandardError.ReadToEndAsync(stop);
        await process.StandardOutput.BaseStream.CopyToAsync(Stream.Null, stop);
        await process.WaitForExitAsync(stop);
        if (process.ExitCode != 0)
            throw new LoadFailedException($"{program} {string.Join(' ', arguments)}: {await errors}");
    }
}

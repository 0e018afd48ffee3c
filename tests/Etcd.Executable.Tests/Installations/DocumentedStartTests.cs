using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Installations;

/// <summary>
/// Goal: whoever started etcd as the documentation of Kubernetes, Patroni, APISIX, Milvus and Debian says swaps the program and keeps the rest.
/// Method: each start as it stands there, with ports, folders and certificates of the test's own; what cannot work says why.
/// </summary>
public sealed class DocumentedStartTests : IDisposable
{
    private const int Members = 3;

    private readonly TempFolder _folder = new();
    private readonly TestCa _authority = new();

    public static TheoryData<string> Names => [.. DocumentedStart.All.Select(s => s.Name)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _authority.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Documented_etcd_command_starts_this_server_or_reports_why_not(string name)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "elsewhere there is one loopback address only, and the members of a cluster need three");
        DocumentedStart start = DocumentedStart.All.Single(s => s.Name == name);
        int peerPort = FreePorts.Take();
        var members = new List<CapturedProcess>();
        try
        {
            foreach (string command in start.Commands.Split('\n'))
                members.Add(Start(command, start.File, members.Count, peerPort));

            foreach (CapturedProcess member in members)
            {
                if (start.Refusal is null)
                {
                    await member.WaitForLineAsync("published local member to cluster through raft", Token);
                    await member.WaitForLineAsync("ready to serve client requests", Token);
                    continue;
                }

                CommandResult result = await member.WaitForExitAsync(Token);
                Assert.Contains(start.Refusal, result.Output, StringComparison.Ordinal);
                Assert.Equal(1, result.ExitCode);
            }
        }
        finally
        {
            foreach (CapturedProcess member in members)
                await member.DisposeAsync();
        }
    }

    private CapturedProcess Start(string command, string? file, int member, int peerPort)
    {
        string place = Directory.CreateDirectory(_folder.File($"{member}")).FullName;
        string[] hosts = [.. Enumerable.Range(0, Members).Select(i => $"127.0.0.{i + 2}")];
        TestCertificate certificate = _authority.Issue("member", ["127.0.0.1", .. hosts], ["localhost"]);
        int clientPort = FreePorts.Take();
        Dictionary<string, string> values = new()
        {
            ["$H0"] = hosts[0],
            ["$H1"] = hosts[1],
            ["$H2"] = hosts[2],
            ["$C"] = $"{clientPort}",
            ["$P"] = $"{peerPort}",
            ["$M"] = $"{FreePorts.Take()}",
            ["$DATA"] = Path.Combine(place, "data"),
            ["$CERT"] = certificate.File,
            ["$KEY"] = certificate.Key,
            ["$CA"] = _authority.File,
            ["$FILE"] = Path.Combine(place, "etcd.yml"),
        };
        if (file is not null)
            File.WriteAllText(values["$FILE"], Fill(file));

        string[] words = Fill(command).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        // Where the start leaves the ports to etcd's defaults, they are the test's as well.
        var environment = new Dictionary<string, string>
        {
            ["ETCD_LISTEN_PEER_URLS"] = $"http://127.0.0.1:{peerPort}",
            ["ETCD_LISTEN_CLIENT_URLS"] = $"http://127.0.0.1:{clientPort}",
            ["ETCD_ADVERTISE_CLIENT_URLS"] = $"http://127.0.0.1:{clientPort}",
        };
        foreach (string variable in words.TakeWhile(w => w != "etcd"))
        {
            string[] pair = variable.Split('=', 2);
            environment[pair[0]] = pair[1];
        }

        return CapturedProcess.Start(ServerProgram.Ours.Executable, words.SkipWhile(w => w != "etcd").Skip(1), environment, folder: place);

        // The longest names first: $CERT begins as $C does.
        string Fill(string text) => values.OrderByDescending(v => v.Key.Length).Aggregate(text, (t, v) => t.Replace(v.Key, v.Value, StringComparison.Ordinal));
    }
}

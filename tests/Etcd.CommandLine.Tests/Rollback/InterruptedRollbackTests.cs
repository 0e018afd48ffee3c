using Etcd.Client;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Rollback;

/// <summary>
/// Goal: however a rollback is cut short, it has printed commands that finish and undo it. Method: a proxy stalls the real program after its
/// first write, and a shell runs what it has printed.
/// </summary>
[Needs(Bash)]
public sealed class InterruptedRollbackTests
{
    private const string Bash = "/bin/bash";
    private const string Prefix = "-it's a/";
    private const int Keys = 1000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData((int)Signal.Interrupt, 5)]
    [InlineData((int)Signal.Terminate, 5)]
    [InlineData((int)Signal.Kill, 137)]
    [InlineData(null, 1)]
    public async Task The_printed_commands_finish_and_undo_it(int? signalNumber, int exitCode)
    {
        var signal = (Signal?)signalNumber;
        await using InProcessMember member = await InProcessMember.StartAsync();
        await using var client = new EtcdClient(member.Url);
        await using var proxy = FaultProxy.Start(member.Url);
        foreach (int[] part in Enumerable.Range(0, Keys).Chunk(100))
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. part.Select(i => EtcdOp.Put($"{Prefix}{i:000}", "v"))]), cancellationToken: Token);

        CommandResult? result = null;
        for (int round = 1; result is null; round++)
        {
            await client.Kv.DeleteAsync(EtcdRange.All, cancellationToken: Token);
            proxy.Delay = TimeSpan.FromMilliseconds(10 * round);
            result = await CutShortAsync(client, proxy, signal);
            proxy.Delay = default;
            proxy.Reset();
            proxy.Release();
        }

        Assert.True(result.ExitCode == exitCode, result.ToString());
        string advice = signal == Signal.Kill ? result.Stderr : result.Stderr.Split("Error: the rollback stopped after changing at least ")[1];
        await RunPrintedAsync(advice, "to finish it: ");
        Assert.Equal(Keys - 100, await CountAsync(client));
        await RunPrintedAsync(advice, "to undo it: ");
        Assert.Equal(0, await CountAsync(client));
    }

    /// <returns>Null if the rollback was too fast to be caught halfway.</returns>
    private static async Task<CommandResult?> CutShortAsync(EtcdClient client, FaultProxy proxy, Signal? signal)
    {
        await using var program = CapturedProcess.Start(
            Ctl.Program, ["rollback", "--endpoints", proxy.Url, "--to", "11", "--exclude", Prefix + "9", "--prefix", "--", Prefix]);
        await program.WaitUntilAsync("the first write", async () => await CountAsync(client) > 0, Token);
        proxy.Hold(ProxyDirection.ToClient);
        if (await CountAsync(client) > Keys / 2)
        {
            proxy.Release();
            await program.WaitForExitAsync(Token);
            return null;
        }

        if (signal is { } sent)
        {
            program.Send(sent);
            return await program.WaitForExitAsync(Token);
        }

        await proxy.RefuseAsync();
        proxy.Reset();
        CommandResult result = await program.WaitForExitAsync(Token);
        proxy.Accept();
        return result;
    }

    private static async Task RunPrintedAsync(string advice, string label)
    {
        string command = advice.Split(label)[1].Split('\n')[0];
        CommandResult result = await CapturedProcess.RunAsync(
            Bash, ["-c", $"PATH=\"$0\"; {command}", Path.GetDirectoryName(Ctl.Program)!], cancellation: Token);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private static async Task<long> CountAsync(EtcdClient client) =>
        (await client.Kv.GetRangeAsync(EtcdRange.All, new EtcdRangeOptions { CountOnly = true }, Token)).Count;
}

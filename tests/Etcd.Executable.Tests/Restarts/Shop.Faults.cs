using System.Text;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <content>Holds and kills the command, and checks what it leaves behind.</content>
internal sealed partial class Shop
{
    /// <summary>Holds the command's connection from the first data that contains the text.</summary>
    public Task HoldAt(string text, ProxyDirection direction)
    {
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Proxy.Inspect = data =>
        {
            if (held.Task.IsCompleted || data.Span.IndexOf(Encoding.UTF8.GetBytes(text)) < 0)
                return;
            Proxy.Hold(direction);
            held.TrySetResult();
        };
        return held.Task;
    }

    /// <summary>Only the commit has the key and the value as the fields of a PutRequest.</summary>
    public Task HoldAtCommit(string key, string value, ProxyDirection direction) =>
        HoldAt($"{Prefix}{key.Replace(':', '/')}\u0012{(char)value.Length}{value}", direction);

    /// <summary>Returns once the candidate is gone.</summary>
    public async Task KillAsync(CapturedProcess command)
    {
        command.Send(Signal.Kill);
        Program.Release();
        Assert.Equal(128 + (int)Signal.Kill, (await command.WaitForExitAsync(Cancel)).ExitCode);
        await UntilAsync(async () => await EtcdctlAsync("get", "--prefix", "config@rollout/") is { ExitCode: 0, Stdout: "" });
    }

    /// <summary>Nothing is stored, exactly the instances that behave differently say so, and the next start gets the stored settings.</summary>
    public async Task AssertAbandonedAsync(int leftovers)
    {
        await AssertNothingStoredAsync();
        await UntilIdleAsync();
        List<string> differing = [];
        foreach (ServiceInstance instance in Supervisor.Serving)
        {
            if (await instance.ObserveAsync() == OriginalBehavior)
            {
                Assert.StartsWith("200 Healthy", await instance.GetHealthAsync());
                continue;
            }

            differing.Add($"Orders {instance.Name}");
            await UntilAsync(async () => (await instance.GetHealthAsync()).Contains("which was not committed", StringComparison.Ordinal));
            Assert.StartsWith("200 Degraded", await instance.GetHealthAsync());
        }

        Assert.Equal(leftovers, differing.Count);
        await UntilAsync(async () => ToRestart(await StatusAsync()).SequenceEqual(differing));
        CommandResult status = await StatusAsync();
        TestContext.Current.TestOutputHelper!.WriteLine($"config status: {status}");
        Assert.Equal(leftovers == 0 ? 0 : 1, status.ExitCode);
        Assert.All(Instances, instance => Assert.DoesNotContain("pay2.test", LastKnownGoodOf(instance)));

        Program.Release();
        await Program.RunAsync(Cancel);
        Supervisor.Resume();
        await AssertServesAsync(OriginalBehavior);
        Assert.Empty(Supervisor.Serving.Intersect(Original));
        await UntilAsync(async () => (await StatusAsync()).ExitCode == 0);
    }

    private static IEnumerable<string> ToRestart(CommandResult status) =>
        status.Stdout.Split('\n').Where(static line => line.EndsWith("restart it", StringComparison.Ordinal)).Select(static line => line.Split(':')[0]);
}

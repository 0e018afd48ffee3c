using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// Goal: at no time do two holders have a lock, or leaders lead: neither as they see it themselves, nor as stores see their fencing tokens.
/// Method: see <see cref="LockContentionScenario"/>; on one member, ours and the original. ETCD_PROOF=full makes it longer.
/// </summary>
[Needs("etcd")]
public sealed class MutualExclusionProofTests : MutualExclusionProof
{
    private static readonly int Terms = ProofSize.Of(6, 150);

    private string _url = "";

    protected override string Url => _url;

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false, Traits = ["Category", "Slow"])]
    [InlineData(false, true, Traits = ["Category", "Slow"])]
    [InlineData(false, false)]
    public async Task Mutual_exclusion_holds_under_connection_faults(bool lockNotElection, bool ours)
    {
        ServerProcess server = Keep(await ServerProcess.StartAsync(ours ? ServerProgram.Ours : ServerProgram.Real, [], Token));
        _url = server.ClientUrl;
        var contentionScenario = new LockContentionScenario("contended", lockNotElection, Terms, NewClient());
        using CancellationTokenSource longest = Longest();

        await contentionScenario.RunAsync(Ways(4, [server.ClientUrl]), longest.Token);

        TestContext.Current.SendDiagnosticMessage($"{contentionScenario}");
        contentionScenario.RequireSound();
    }
}

using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client.Proofs;

/// <summary>
/// Goal: at no time do two holders have a lock, or leaders lead: neither as they see it themselves, nor as stores see their fencing tokens.
/// Method: see <see cref="Contest"/>; on one member, ours and the original. ETCD_PROOF=full makes it longer.
/// </summary>
[Trait("Category", "CI")]
[Needs("etcd")]
public sealed class HolderProofTests : HolderProof
{
    private static readonly int Terms = ProofSize.Of(6, 150);

    private string _url = "";

    protected override string Url => _url;

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false, Traits = ["Category", "Slow"])]
    [InlineData(false, true, Traits = ["Category", "Slow"])]
    [InlineData(false, false)]
    public async Task No_two_hold_at_a_time(bool lockNotElection, bool ours)
    {
        ServerProcess server = Keep(await ServerProcess.StartAsync(ours ? ServerProgram.Ours : ServerProgram.Real, [], Token));
        _url = server.ClientUrl;
        var contest = new Contest("contended", lockNotElection, Terms, NewClient());
        using CancellationTokenSource longest = Longest();

        await contest.RunAsync(Ways(4, [server.ClientUrl]), longest.Token);

        TestContext.Current.SendDiagnosticMessage($"{contest}");
        contest.RequireSound();
    }
}

namespace Etcd.Bench.Profile;

/// <summary>The microseconds of processor time per call, or per second if there are none, of all members together.</summary>
/// <param name="Title">The load.</param>
/// <param name="Steps">Of each step of our server.</param>
/// <param name="BareSteps">Of each step of a <see cref="Bare.BareServer"/> with as many members, under the same load.</param>
/// <param name="Error">The standard error of the difference between the sums of those two.</param>
/// <param name="Echo">Of <see cref="Bare.Echo"/> under the same load; null if there are no calls.</param>
/// <param name="Syncs">Of a <see cref="Bare.BareSync"/> for each member; null unless each call has its own.</param>
/// <param name="Etcd">Of the real etcd; null if it was not measured.</param>
internal sealed record LoadProfile(
    string Title, Dictionary<ServerStep, double> Steps, Dictionary<ServerStep, double> BareSteps, double Error, double? Echo, double? Syncs, double? Etcd)
{
    /// <summary>The step that would save the most if it were as short as the bare server's, and that saving in percent of all steps.</summary>
    public (ServerStep Step, double Percent) LargestExcess =>
        Steps.Select(ours => (ours.Key, Percent: 100 * (ours.Value - BareSteps.GetValueOrDefault(ours.Key)) / Steps.Values.Sum())).MaxBy(excess => excess.Percent);
}

namespace Etcd.Browser.Settings;

/// <summary>Phrases that stay short for a fleet of any size.</summary>
internal static class Wording
{
    public static string Names(IEnumerable<string> all, int shown = 3) =>
        string.Join(", ", all.Take(shown)) + (all.Count() - shown is > 0 and int more ? $" and {more} more" : "");

    /// <summary>Such as "3 instances of Orders, Shop", from the service of each instance.</summary>
    public static string Instances(IEnumerable<string> services) =>
        $"{services.Count()} {(services.Count() == 1 ? "instance" : "instances")} of {Names(services.Distinct())}";
}

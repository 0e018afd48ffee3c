using System.Diagnostics;

namespace Etcd.Browser.Stores;

/// <summary>Keeps polling out of the members' traces, where it would bury the application's requests.</summary>
internal static class Untraced
{
    /// <summary>Calls carry an unsampled trace context until the result is disposed.</summary>
    public static IDisposable Begin()
    {
        Activity activity = new Activity("poll").SetIdFormat(ActivityIdFormat.W3C).Start();
        activity.ActivityTraceFlags = ActivityTraceFlags.None;
        return activity;
    }
}

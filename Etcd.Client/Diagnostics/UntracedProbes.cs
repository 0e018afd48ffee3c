using System.Diagnostics;

namespace Etcd.Client;

/// <summary>
/// Keeps the probes of <see cref="HangDetector"/> out of traces, where one per second would bury the application's calls. An unsampled parent
/// is not enough, because Aspire samples everything. The propagator is the only hook that gets the HTTP handler's span.
/// </summary>
internal sealed class UntracedProbes(DistributedContextPropagator inner) : DistributedContextPropagator
{
    /// <summary>The name of the root activity of a probe.</summary>
    public const string Root = "Etcd.Client.Probe";

    public override IReadOnlyCollection<string> Fields => inner.Fields;

    public override void Inject(Activity? activity, object? carrier, PropagatorSetterCallback? setter)
    {
        Activity? root = activity;
        while (root?.Parent is { } parent)
            root = parent;
        if (root?.OperationName == Root)
        {
            for (Activity? span = activity; span is not null; span = span.Parent)
                (span.IsAllDataRequested, span.ActivityTraceFlags) = (false, ActivityTraceFlags.None);
        }

        inner.Inject(activity, carrier, setter);
    }

    public override void ExtractTraceIdAndState(object? carrier, PropagatorGetterCallback? getter, out string? traceId, out string? traceState) =>
        inner.ExtractTraceIdAndState(carrier, getter, out traceId, out traceState);

    public override IEnumerable<KeyValuePair<string, string?>>? ExtractBaggage(object? carrier, PropagatorGetterCallback? getter) =>
        inner.ExtractBaggage(carrier, getter);
}

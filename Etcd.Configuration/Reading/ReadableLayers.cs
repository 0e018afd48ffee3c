using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reading;

/// <summary>
/// The layers that a provider reads: all but the <see cref="EtcdKeySelection.IsSkippedIfDenied">skipped</see> ones.
/// Thread-safe.
/// </summary>
internal sealed class ReadableLayers(IReadOnlyList<SettingNameMapper> selections)
{
    private readonly Dictionary<string, TaskCompletionSource> _firstReads = selections.Where(static s => s.IsSkippedIfDenied).Select(static s => s.Layer)
        .Distinct().ToDictionary(static layer => layer, static _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));

    private volatile string[] _skipped = [];

    public IReadOnlyList<string> All { get; } = [.. selections.Select(static s => s.Layer)];

    public IReadOnlyList<string> Current => _skipped is [_, ..] skipped ? [.. All.Except(skipped)] : All;

    /// <summary>The current layers that would be skipped if they were denied.</summary>
    public string[] Optional => [.. Current.Where(_firstReads.ContainsKey)];

    /// <summary>
    /// The optional layers whose candidates the provider may not read. It still takes part in the rollouts of the other layers.
    /// </summary>
    public string[]? WithoutRollouts { get; set; }

    /// <summary>Completes once the layer is known to be readable, or immediately if it is required.</summary>
    public Task WhenReadAsync(string layer) => _firstReads.GetValueOrDefault(layer)?.Task ?? Task.CompletedTask;

    /// <summary>Takes over what a view has skipped, and returns the layers that were not skipped before.</summary>
    public string[] Update(StoreView view)
    {
        string[] skipped = [.. selections.Where(s => view.Skipped.Count > 0 && view.Skipped.Contains(s.Range)).Select(static s => s.Layer)];
        string[] before = Interlocked.Exchange(ref _skipped, skipped);
        foreach (string layer in Current)
            _firstReads.GetValueOrDefault(layer)?.TrySetResult();
        return [.. skipped.Except(before)];
    }
}

using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Protocol.Errors;
using static Etcd.Configuration.Reading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>Reads all keys, or runs the asynchronous parsers again, and sends the outcome to the loop. Safe for concurrent use.</summary>
internal sealed class StoreLoader(ReloadPort port, LoadOptions options, StoreReader reader, ChangeFeed feed, AsyncParsers parsers)
{
    /// <summary>Gets the first read, and may add an <see cref="ReloadEvent.Read.InitialOverlay"/>; null for none.</summary>
    public Func<ReloadEvent.Read, CancellationToken, Task<ReloadEvent.Read>>? OnFirstRead { private get; set; }

    /// <summary>A load that the application asked for. It also refreshes parsed values, because a secret may have been rotated.</summary>
    /// <returns>Whether the settings now match etcd.</returns>
    /// <exception cref="EtcdConfigurationException">The first load failed, and the application cannot continue.</exception>
    public async Task<bool> LoadAsync(string span, CancellationToken cancellation)
    {
        using Activity? activity = Telemetry.Start(span);
        StoreView? before = port.State.View;
        ReloadEvent outcome;
        try
        {
            ReloadEvent.Read read = await ReadAsync(cancellation).ConfigureAwait(false);
            if (!port.State.IsLoaded && OnFirstRead is { } prepare)
                read = await prepare(read, cancellation).ConfigureAwait(false);
            outcome = port.State.IsLoaded && parsers.Any
                ? read with { Refreshed = await parsers.ParseAsync(read.View, refreshes: true, keeps: true, cancellation).ConfigureAwait(false) }
                : read;
        }
        catch (Exception e) when (IsFailure(e))
        {
            outcome = new ReloadEvent.ReadFailed(e, await DescribeAsync(e, cancellation).ConfigureAwait(false), before);
        }

        return await port.SendAsync(outcome, cancellation).ConfigureAwait(false);
    }

    public async Task<ReloadEvent.Read> ReadAsync(CancellationToken cancellation)
    {
        ReloadState before = port.State;
        StoreView view = await reader.ReadAsync(cancellation).ConfigureAwait(false);
        feed.ConfirmAll();
        return new(view, before.View)
        {
            OtherSpelling = view.IsEmpty && !before.IsFromEtcd ? await FindOtherSpellingAsync(cancellation).ConfigureAwait(false) : null,
        };
    }

    /// <summary>
    /// Runs the asynchronous parsers again periodically, because what they fetch can change without a change in etcd. They run
    /// outside the loop, so a slow vault does not delay other changes.
    /// </summary>
    public async Task RefreshParsersAsync(TimeSpan interval, CancellationToken cancellation)
    {
        for (int failures = 0; ; failures = port.State.RefreshFailure is null ? 0 : failures + 1)
        {
            TimeSpan delay = failures == 0 || Backoff.Default.After(failures) > interval ? interval : Backoff.Default.After(failures);
            await Task.Delay(delay, options.TimeProvider, cancellation).ConfigureAwait(false);
            if (port.State.Settings.View is not { } view)
                continue;
            ParsedValues values = await parsers.ParseAsync(view, refreshes: true, keeps: true, cancellation).ConfigureAwait(false);
            await port.SendAsync(new ReloadEvent.ParsersRefreshed(values), cancellation).ConfigureAwait(false);
        }
    }

    // A "permission denied" error names all keys of its request, although only some may be denied. This finds out which.
    public async Task<string> DescribeAsync(Exception failure, CancellationToken cancellation)
    {
        if (!IsDenial(failure))
            return failure.Message;

        var denied = new List<string>();
        foreach (SettingNameMapper selection in options.Keys)
        {
            if (await reader.IsDeniedAsync(selection.Range, cancellation).ConfigureAwait(false))
                denied.Add(selection.Layer);
        }

        IEnumerable<string> layers = denied.Count != 0 ? denied : options.Layers;
        string grants = string.Join(
            "; ", layers.Select(static layer => $"etcdctl role grant-permission ROLE read {layer}{(layer.EndsWith('/') ? " --prefix" : "")}"));
        return $"{EtcdErrors.PermissionDenied.Text}: {options.User()} may not read '{string.Join("', '", layers)}'. To grant that, run: {grants}";
    }

    private async Task<string?> FindOtherSpellingAsync(CancellationToken cancellation)
    {
        IEnumerable<EtcdKeySelection> respelled = options.Selections.Select(s => s.InOtherSpelling(options.KeyDelimiter));
        foreach (EtcdKeySelection other in respelled.Where(static s => s.Name.Length != 0))
        {
            if (await reader.HasKeysAsync(new SettingNameMapper(other, options.KeyDelimiter).Range, cancellation).ConfigureAwait(false))
                return other.ToString();
        }

        return null;
    }
}

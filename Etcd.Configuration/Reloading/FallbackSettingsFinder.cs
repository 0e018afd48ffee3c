using System.Runtime.CompilerServices;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Finds fallback settings, in etcd's history or the backup, for an application that starts during an outage or at an invalid
/// revision.
/// </summary>
internal sealed class FallbackSettingsFinder(LoadOptions options, StoreReader reader, SettingsFactory factory, ISettingsBackup? backup, ILogger log)
{
    // Bounds both the time that a start may take and how outdated its settings can be.
    private const int EarlierChangesMax = 16;

    /// <returns>The settings; or null, with advice to append to the error message.</returns>
    public async Task<(SettingsSnapshot? Settings, string Advice)> FindForFailedStartAsync(Exception failure, IReloadContext context)
    {
        // A file that was saved without a layer's grant would have the values of the layers below it.
        if (LoadFailures.IsDenial(failure))
            return (null, "");

        // History helps only against a malformed value. If nothing was ever readable, the format is wrong, and the start should fail.
        StoreView? malformed = failure is EtcdConfigurationException { Key: not null, IsRetryable: false } ? context.State.View : null;
        return await ListAsync(malformed, mayBeEmpty: false, context).FirstOrDefaultAsync(context.Cancellation).ConfigureAwait(false) is { } good
            ? (good, "")
            : (null, backup?.Describe()?.Advice ?? "");
    }

    /// <summary>Lists the settings before a view, newest first, from etcd's history and the backup.</summary>
    public async IAsyncEnumerable<SettingsSnapshot> ListAsync(StoreView? newest, bool mayBeEmpty, IReloadContext context)
    {
        long? saved = backup?.Describe()?.Revision;

        // An application that does not follow changes would never see the fix, so it falls back only to a backup that it asked for.
        await foreach (StoreView view in ViewsBeforeAsync(options.ReloadOnChange ? newest : null, context.Cancellation).ConfigureAwait(false))
        {
            if (view.IsEmpty && (!mayBeEmpty || saved is not null))
                continue;
            if (view.Revision <= saved)
            {
                if (await backup!.LoadAsync(context).ConfigureAwait(false) is { } newer)
                    yield return newer;
                saved = null;
            }

            SettingsSnapshot earlier;
            try
            {
                earlier = await factory.BuildAsync(view, context).ConfigureAwait(false);
            }
            catch (EtcdConfigurationException e) when (e.IsRetryable)
            {
                // A parser's outage says nothing about the revision. Going further back would only reach a revision without that parser's keys.
                break;
            }
            catch (EtcdConfigurationException)
            {
                continue;
            }

            yield return earlier;
        }

        if (saved is not null && await backup!.LoadAsync(context).ConfigureAwait(false) is { } last)
            yield return last;
    }

    /// <summary>Builds the stored settings without an initial overlay; empty ones if that fails.</summary>
    public async Task<SettingsSnapshot> BuildStoredAsync(IReloadContext context)
    {
        try
        {
            return context.State.View is { } view ? await factory.BuildAsync(view, context).ConfigureAwait(false) : SettingsSnapshot.Empty();
        }
        catch (EtcdConfigurationException)
        {
            return SettingsSnapshot.Empty();
        }
    }

    /// <summary>Lists the keys before each of a view's latest changes, newest first.</summary>
    public async IAsyncEnumerable<StoreView> ViewsBeforeAsync(StoreView? view, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (int i = 0; i < EarlierChangesMax && view is not null; i++)
        {
            view = await reader.ReadPreviousAsync(view, cancellation).ConfigureAwait(false);
            if (view is not null)
                yield return view;
        }
    }

    /// <summary>
    /// Decides whether the application may start when etcd has no key for it. In a new cluster that is normal if the source follows
    /// changes, because the settings arrive once they are put. Otherwise a required source would never get any settings. If the
    /// backup has settings, those are better than starting without any.
    /// </summary>
    /// <returns>The error; null if the application may start.</returns>
    public EtcdConfigurationException? WhyKeysAreNeeded(string? otherSpelling)
    {
        string keys = string.Join(", ", options.Selections);
        if (!options.Optional && (!options.ReloadOnChange || backup is { HasSettings: true }))
        {
            return new(
                $"There is no key in etcd for {keys}. Put one, or make the source optional (optional: true, or Optional), or let it follow changes "
                + "(reloadOnChange: true, or ReloadOnChange)."
                + (otherSpelling is null ? "" : $" There are keys for {otherSpelling}: check the name."));
        }

        if (otherSpelling is not null)
            ConfigurationLog.OtherSpelling(log, keys, otherSpelling);
        return null;
    }
}

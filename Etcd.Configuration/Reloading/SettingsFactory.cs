using Etcd.Configuration.Mapping;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Configuration.Reloading;

/// <summary>Builds the settings of a view: it parses, maps and decodes them. It never changes the state.</summary>
/// <param name="options">The options.</param>
/// <param name="parsers">The asynchronous parsers.</param>
/// <param name="mapName">The application's mapping of names; null for none.</param>
/// <param name="readFlags">Inspects the flags of earlier sources.</param>
/// <param name="decoder">The last step.</param>
/// <param name="log">The log.</param>
internal sealed class SettingsFactory(
    LoadOptions options, AsyncParsers parsers, Func<string, string?>? mapName, Func<FlagOverrides> readFlags, ISettingsDecoder decoder, ILogger log)
{
    private readonly SettingsBuilder _builder = new(options.Keys, mapName, log);
    private readonly ParserLock _turns = new(options.TimeProvider.ForDeadlines);
    private volatile SettingsSnapshot _last = SettingsSnapshot.Empty();

    /// <param name="view">The keys.</param>
    /// <param name="context">The context.</param>
    /// <param name="stored">For an overlay, the keys without it.</param>
    /// <exception cref="EtcdConfigurationException">A value cannot be read.</exception>
    public async Task<SettingsSnapshot> BuildAsync(StoreView view, IReloadContext context, StoreView? stored = null)
    {
        // Most applications have no parser, and need not compile its code at startup.
        ParsedValues parsed = parsers.Any
            ? await parsers.ParseAsync(view, refreshes: false, keeps: stored is null, context.Cancellation).ConfigureAwait(false)
            : new();
        SettingsSnapshot mapped = await context.CallAsync("A parser or MapName", () => UserCallbackRunner.IsDetached
            ? new SettingsBuilder(options.Keys, mapName, NullLogger.Instance, _turns).Build(view, parsed, readFlags(), _last)
            : _turns.RunReload(() => _last = _builder.Build(view, parsed, readFlags(), _last))).ConfigureAwait(false);
        return await decoder.DecodeAsync(mapped, stored, context).ConfigureAwait(false);
    }
}

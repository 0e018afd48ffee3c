using System.Collections.Concurrent;
using Etcd.Client;

namespace Etcd.Configuration.Mapping;

/// <summary>The output of the application's parsers for one view. Asynchronous parsers run up front, synchronous ones on demand.</summary>
internal sealed class ParsedValues
{
    private readonly ConcurrentDictionary<Parsed, KeyValuePair<string, string?>[]> _parsed = [];
    private readonly ConcurrentDictionary<Parsed, EtcdConfigurationException> _failures = [];

    /// <summary>The failure of the lowest key; null if no asynchronous parser has failed.</summary>
    public EtcdConfigurationException? FirstFailure => _failures.OrderBy(static f => f.Key.Key).Select(static f => f.Value).FirstOrDefault();

    public void Add(SettingNameMapper selection, EtcdKeyValue item, KeyValuePair<string, string?>[] settings) => _parsed[new(selection, item.Key)] = settings;

    public void Fail(SettingNameMapper selection, EtcdKeyValue item, Exception exception) => _failures[new(selection, item.Key)] = Failed(item, exception);

    /// <exception cref="EtcdConfigurationException">The parser failed.</exception>
    public KeyValuePair<string, string?>[] Of(SettingNameMapper selection, EtcdKeyValue item, ParserLock? checkTurns)
    {
        if (selection.Parser is not { } parser)
            return _parsed.GetValueOrDefault(new Parsed(selection, item.Key)) ?? throw _failures[new(selection, item.Key)];
        try
        {
            // Enumerate it fully here, so that exceptions from a lazy iterator are caught.
            return checkTurns is null ? [.. parser(item)] : checkTurns.RunForCheck(value => parser(value).ToArray(), item);
        }
        catch (Exception e)
        {
            throw Failed(item, e);
        }
    }

    private static EtcdConfigurationException Failed(EtcdKeyValue item, Exception exception) =>
        EtcdConfigurationException.Unreadable(item, $"its parser failed with {FailureCause.Of(exception)}", isRetryable: true);

    private sealed record Parsed(SettingNameMapper Selection, EtcdKey Key);
}

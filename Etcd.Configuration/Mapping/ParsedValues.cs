using Etcd.Client;
using Etcd.Configuration.Reading;

namespace Etcd.Configuration.Mapping;

/// <summary>The output of the application's parsers for one view. Asynchronous parsers run up front, synchronous ones on demand.</summary>
internal sealed class ParsedValues
{
    private readonly Dictionary<(SelectedKeys, EtcdKey), KeyValuePair<string, string?>[]> _parsed = [];
    private readonly Dictionary<(SelectedKeys, EtcdKey), Type> _failures = [];

    /// <summary>Runs the asynchronous parsers one at a time, all within one load timeout.</summary>
    public static async Task<ParsedValues> ParseAsync(
        StoreView view, IEnumerable<SelectedKeys> selections, EtcdConfigurationSource source, CancellationToken cancellation)
    {
        var values = new ParsedValues();
        (SelectedKeys, EtcdKeyValue)[] pending =
            [.. from selection in selections where selection.AsyncParser is not null from item in view.In(selection.Range) select (selection, item)];
        if (pending.Length == 0)
            return values;
        using var timer = new CancellationTokenSource(source.LoadTimeout, source.TimeProvider);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        CancellationToken token = limit.Token;
        foreach ((SelectedKeys selection, EtcdKeyValue item) in pending)
        {
            try
            {
                // The timeout also holds for a parser that blocks or ignores its token.
                values._parsed[(selection, item.Key)] =
                    [.. await Task.Run(() => selection.AsyncParser!(item, token).AsTask(), token).WaitAsync(token).ConfigureAwait(false)];
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                values._failures[(selection, item.Key)] = timer.IsCancellationRequested ? typeof(TimeoutException) : e.GetType();
            }
        }

        return values;
    }

    /// <exception cref="EtcdConfigurationException">The parser failed.</exception>
    public KeyValuePair<string, string?>[] Of(SelectedKeys selection, EtcdKeyValue item)
    {
        if (selection.Parser is not { } parser)
            return _parsed.GetValueOrDefault((selection, item.Key)) ?? throw Failed(item, _failures[(selection, item.Key)]);
        try
        {
            // Enumerate it fully here, so that exceptions from a lazy iterator are caught.
            return [.. parser(item)];
        }
        catch (Exception e)
        {
            throw Failed(item, e.GetType());
        }
    }

    // Report only the exception's type: its message may contain the value, as that of .NET's FormatException does.
    private static EtcdConfigurationException Failed(EtcdKeyValue item, Type exception) =>
        EtcdConfigurationException.Unreadable(item, $"its parser failed with {exception}", isRetryable: true);
}

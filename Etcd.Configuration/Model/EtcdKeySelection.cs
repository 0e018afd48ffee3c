using Etcd.Client;

namespace Etcd.Configuration;

/// <summary>Selects keys to use as settings, and the format of their values. Immutable.</summary>
/// <example>
/// <code>
/// source.Selections.Add(EtcdKeySelection.Prefix("config/common/"));
/// source.Selections.Add(EtcdKeySelection.Prefix("config/Orders/", EtcdValueFormat.ByExtension));
/// source.Selections.Add(EtcdKeySelection.Key("config/orders.json", EtcdValueFormat.Json));
/// </code>
/// </example>
public sealed record EtcdKeySelection
{
    private EtcdKeySelection(string name, bool isSingle)
    {
        Name = name;
        IsSingle = isSingle;
    }

    /// <summary>The prefix, or the single key.</summary>
    public string Name { get; }

    /// <summary>Whether this selects a single key.</summary>
    public bool IsSingle { get; }

    /// <summary>The format of the values. The default is text.</summary>
    public EtcdValueFormat Format { get; init; }

    /// <summary>The section to put the settings under, such as <c>Features</c> or <c>Logging:LogLevel</c>; null (the default) for none.</summary>
    public string? Section { get; init; }

    /// <summary>
    /// Parses values instead of <see cref="Format"/>, for example in a custom format or encrypted. Returns settings with names relative to the key's;
    /// an empty name stands for the key itself. If it throws, the revision is rejected. With
    /// <see cref="EtcdConfigurationSource.ReloadOnChange"/> it is then retried, with a backoff from 1 to 30 seconds.
    /// </summary>
    public Func<EtcdKeyValue, IEnumerable<KeyValuePair<string, string?>>>? Parser { get; init; }

    /// <summary>
    /// The asynchronous alternative to <see cref="Parser"/>, for example to call a vault. It runs for up to 16 keys concurrently, and all calls
    /// for one revision must complete within <see cref="EtcdConfigurationSource.LoadTimeout"/>. A result is kept until the key changes, a reload
    /// is requested, or <see cref="EtcdConfigurationSource.ParserRefreshInterval"/> has passed. It must not wait for a reload of its own
    /// provider.
    /// </summary>
    public Func<EtcdKeyValue, CancellationToken, ValueTask<IEnumerable<KeyValuePair<string, string?>>>>? AsyncParser { get; init; }

    /// <summary>Whether the other selections imply this one, as the layers of a service and of an environment imply that for both.</summary>
    internal bool IsImplied { get; init; }

    /// <summary>
    /// Selects all keys below a prefix. The prefix is a folder: <c>config</c> means <c>config/</c> and never matches <c>configuration/x</c>.
    /// </summary>
    /// <param name="prefix">The prefix, which is removed from the names of the settings; empty for all keys.</param>
    /// <param name="format">The format of the values. The default is text.</param>
    /// <param name="section">The section to put the settings under; null (the default) for none.</param>
    /// <exception cref="ArgumentException">The prefix contains <c>[service]</c>, which is not expanded here.</exception>
    public static EtcdKeySelection Prefix(string prefix, EtcdValueFormat format = EtcdValueFormat.Raw, string? section = null)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        return new EtcdKeySelection(WorkNames.Literal(prefix), isSingle: false) { Format = format, Section = section };
    }

    /// <summary>
    /// Selects a single key. If its value is a document, the settings are named as in the document, so a whole appsettings.json fits into one value.
    /// If it is text, the setting is named after the last part of the key, or after the section if there is one.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="format">The format of the value. The default is text.</param>
    /// <param name="section">The section to put the settings under; null (the default) for none.</param>
    /// <exception cref="ArgumentException">The key contains <c>[service]</c>, which is not expanded here.</exception>
    public static EtcdKeySelection Key(string key, EtcdValueFormat format = EtcdValueFormat.Raw, string? section = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        return new EtcdKeySelection(WorkNames.Literal(key), isSingle: true) { Format = format, Section = section };
    }

    /// <summary>The same keys with a delimiter in front, or without it. Both spellings are common, and easily confused.</summary>
    internal EtcdKeySelection InOtherSpelling(string delimiter) =>
        new(Name.StartsWith(delimiter, StringComparison.Ordinal) ? Name[delimiter.Length..] : delimiter + Name, IsSingle);

    /// <summary>Returns the quoted name for display.</summary>
    public override string ToString() => $"'{Name}'";
}

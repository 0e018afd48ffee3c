namespace Aspire.Hosting.Connections;

/// <summary>
/// The path of the CA file, for programs on this machine. It is empty for containers, which have other paths, and when the
/// application is published.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="prefix">Text to prepend to a non-empty path.</param>
internal sealed class CaFile(EtcdClusterResource cluster, string prefix) : IValueProvider, IManifestExpressionProvider
{
    public string ValueExpression => "";

    public ValueTask<string?> GetValueAsync(CancellationToken cancellationToken = default) => ValueTask.FromResult<string?>(
        cluster.Certificates is not { } certificates ? "" : prefix.Length == 0 ? certificates.CaFile : prefix + QuotedParameter.Quote(certificates.CaFile));

    public ValueTask<string?> GetValueAsync(ValueProviderContext context, CancellationToken cancellationToken = default) =>
        context.Caller is { } caller && caller.IsContainer() ? ValueTask.FromResult<string?>("") : GetValueAsync(cancellationToken);
}

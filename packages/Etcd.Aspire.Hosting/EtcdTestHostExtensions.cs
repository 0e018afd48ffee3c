namespace Aspire.Hosting.Testing;

/// <summary>Makes <c>UseTemporaryEtcd</c> available in Aspire's test templates, which import this namespace but not <c>Aspire.Hosting</c>.</summary>
public static class EtcdTestHostExtensions
{
    /// <inheritdoc cref="EtcdTestingBuilderExtensions.UseTemporaryEtcd{T}(T)" path="/*[not(self::typeparam)]"/>
    // Not generic, or a call would be ambiguous where both namespaces are imported.
    public static IDistributedApplicationBuilder UseTemporaryEtcd(this IDistributedApplicationBuilder builder) =>
        EtcdTestingBuilderExtensions.UseTemporaryEtcd(builder);
}

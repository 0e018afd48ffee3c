namespace Etcd.Configuration;

/// <summary>Describes a failed load.</summary>
public sealed class EtcdLoadExceptionContext
{
    internal EtcdLoadExceptionContext(EtcdConfigurationProvider provider, Exception exception, bool isReload)
    {
        Provider = provider;
        Exception = exception;
        IsReload = isReload;
    }

    /// <summary>The provider whose load failed.</summary>
    public EtcdConfigurationProvider Provider { get; }

    /// <summary>The cause: an <see cref="EtcdConfigurationException"/> if a value is invalid, otherwise the client's exception.</summary>
    public Exception Exception { get; }

    /// <summary>What binding or validation threw, if that rejected the revision. Its message may contain values, including secrets.</summary>
    public Exception? OptionsException => (Exception as EtcdConfigurationException)?.OptionsException;

    /// <summary>Whether there are settings already. They stay in use, and <see cref="Ignore"/> has no effect.</summary>
    public bool IsReload { get; }

    /// <summary>
    /// Whether the application continues despite the failure. Initially true for a reload, if the last good settings are used, or if the source is
    /// optional and etcd cannot be reached. Set it to decide otherwise.
    /// </summary>
    public bool Ignore { get; set; }
}

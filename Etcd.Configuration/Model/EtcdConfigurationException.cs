using Etcd.Client;

namespace Etcd.Configuration;

/// <summary>The settings in etcd are invalid or could not be loaded. Messages contain keys, never values.</summary>
public sealed class EtcdConfigurationException : Exception
{
    /// <summary>Creates an exception with a default message.</summary>
    public EtcdConfigurationException()
        : this("The configuration could not be loaded from etcd.")
    {
    }

    /// <summary>Creates an exception with a message.</summary>
    public EtcdConfigurationException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception with a message and a cause.</summary>
    public EtcdConfigurationException(string message, Exception? innerException)
        : base(message, innerException) => Failure = FailureOf(innerException);

    /// <summary>The key whose value is invalid; null if the problem is not a single key.</summary>
    public string? Key { get; init; }

    /// <summary>The machine-readable reason why a call of <see cref="EtcdSettingsStore"/> has failed.</summary>
    public EtcdSettingsFailure Failure { get; init; }

    /// <summary>Whether application code failed, so that the same revision may succeed later.</summary>
    internal bool IsRetryable { get; init; }

    /// <summary>
    /// The exception that the options threw. It is not the inner exception, because logs and health reports would print that.
    /// </summary>
    internal Exception? OptionsException { get; init; }

    /// <summary>Classifies any exception that <see cref="EtcdSettingsStore"/> throws.</summary>
    public static EtcdSettingsFailure FailureOf(Exception? exception) => exception switch
    {
        EtcdConfigurationException e => e.Failure,
        EtcdSettingsConflictException => EtcdSettingsFailure.Conflict,
        EtcdAuthException => EtcdSettingsFailure.Denied,
        EtcdUnavailableException or EtcdTimeoutException => EtcdSettingsFailure.Unavailable,
        _ => EtcdSettingsFailure.Other,
    };

    internal static EtcdConfigurationException Unreadable(EtcdKeyValue item, string why, bool isRetryable = false) =>
        new($"The key '{item.Key}' at revision {item.ModRevision} is not a valid setting: {why}.")
        {
            Key = item.Key.ToString(),
            IsRetryable = isRetryable,
        };
}

namespace Etcd.Configuration;

/// <summary>Describes a watch that failed or could not be started.</summary>
/// <param name="Provider">The provider whose watch failed.</param>
/// <param name="Exception">The cause.</param>
/// <param name="ConsecutiveFailures">The number of failures in a row, including this one.</param>
public sealed record EtcdWatchExceptionContext(EtcdConfigurationProvider Provider, Exception Exception, int ConsecutiveFailures);

using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts;

/// <summary>A host's logger factory that shows an observer all entries, whatever the application's own factory does with them.</summary>
internal interface IObservableLoggerFactory : ILoggerFactory
{
    void Observe(ILoggerProvider observer);

    /// <summary>The logging libraries in use that also have an API of their own, which bypasses the factory.</summary>
    IEnumerable<string> FindLibraries(IServiceProvider services);
}

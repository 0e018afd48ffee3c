using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Protects the last known good file of an application that does not validate revisions. Options that are created at startup or in a request
/// throw outside any call of the provider, so only the runtime can report it. An exception is attributed to the configuration that its thread
/// read last. A false match merely leaves older settings in the file.
/// </summary>
internal sealed class OptionsExceptionObserver : IDisposable
{
    // An identity hash, so that an idle thread does not keep a configuration alive.
    [ThreadStatic]
    private static int _lastRead;

    private readonly int _configuration;
    private readonly Action _onThrown;

    /// <summary>Starts observing. The callback runs on the throwing thread and must not throw.</summary>
    public OptionsExceptionObserver(IConfigurationBuilder configuration, Action onThrown)
    {
        _configuration = RuntimeHelpers.GetHashCode(configuration);
        _onThrown = onThrown;
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    public static void NoteRead(IConfigurationBuilder configuration) => _lastRead = RuntimeHelpers.GetHashCode(configuration);

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnException;

    private void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (_lastRead == _configuration && !Trial.IsRunning && BrokenRule.IsFromOptions(thrown.Exception))
            _onThrown();
    }
}

using Etcd.Protocol.Hosting;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Client.Hosting;

/// <summary>Reports failures and name clashes. Each is logged when it begins, and shown by the health check while it lasts.</summary>
internal abstract partial class SessionService : IHealthCheck
{
    private const string Outage = "outage";

    // For this long, a service that waits for the startup reports itself as healthy, because the startup may be waiting for that.
    private static readonly TimeSpan LongStartup = TimeSpan.FromMinutes(5);

    private readonly long _created;
    private readonly string _service;
    private readonly IWorkObserver? _observer;
    private string? _clash;
    private EtcdKeyValue[] _members = [];

    // The kind of the failure that was reported last, and its message; null while all is well.
    private (string Kind, string Message)? _lastFailure;

    /// <summary>Whether the last attempt to read or write this service's keys failed.</summary>
    protected bool IsFailing => _lastFailure is not null;

    protected bool IsStartupLong => Time.ForDeadlines.GetElapsedTime(_created) >= LongStartup;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        if (IsWaitingForStartup && _lifetime is { ApplicationStarted.IsCancellationRequested: false })
        {
            HealthStatus status = IsStartupLong ? context.Registration.FailureStatus : HealthStatus.Healthy;
            return Task.FromResult(new HealthCheckResult(status, "Waiting for the application to start; see the option StartupWait."));
        }

        string problems;
        lock (Gate)
            problems = string.Join(' ', new[] { _clash, _lastFailure?.Message }.OfType<string>().Concat(DescribeHealth()));
        return Task.FromResult(problems is "" ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, problems));
    }

    /// <summary>Returns additional problems for the health check. Called with the <c>Gate</c> lock held.</summary>
    protected virtual IEnumerable<string> DescribeHealth() => [];

    /// <returns>The message for the health check.</returns>
    protected abstract string LogFailure(Exception error, bool isOutage, bool isRepeat);

    protected void CountRunning(int change) => _observer?.OnRunning(Title, change);

    protected void CountResult(bool succeeded) => _observer?.OnResult(Title, succeeded);

    /// <summary>Adds this instance's service to the value of its member key.</summary>
    protected T WithServiceInfo<T>(T member)
        where T : WorkMember => member with { Service = _service, IsShared = _options.IsShared };

    /// <summary>
    /// Checks whether other services use the same name. Call it with the <c>Gate</c> lock held, whenever the keys have changed.
    /// </summary>
    protected void CheckNameClash(WorkView view)
    {
        // A member's value may list thousands of partitions, and most changes are to other keys.
        EtcdKeyValue[] members = [.. view.All.Where(WorkMember.IsKey)];
        if (members.SequenceEqual(_members))
            return;
        _members = members;
        string? clash = WorkMember.FindClash(members, WithServiceInfo(new WorkMember()));
        if (clash is not null && clash != _clash)
            WorkLog.Clash(Log, Title, clash);
        _clash = clash;
    }

    protected void ReportFailure(Exception error)
    {
        bool isOutage = error is EtcdException { IsTransient: true } or EtcdSessionLostException;
        // Compare error IDs instead of messages: a "permission denied" message names a key, which differs for each lease.
        string kind = isOutage ? Outage : (error as EtcdException)?.ErrorId?.ToString() ?? error.Message;
        lock (Gate)
            _lastFailure = (kind, LogFailure(error, isOutage, isRepeat: kind == _lastFailure?.Kind));
    }

    /// <summary>Records that the lease cannot be renewed. Call it with the <c>Gate</c> lock held.</summary>
    protected void ReportCutOff() => _lastFailure = (Outage, "Its lease cannot be renewed.");

    /// <summary>Clears the current failure.</summary>
    /// <returns>Whether this is a recovery that should be logged.</returns>
    protected bool ReportSuccess()
    {
        lock (Gate)
        {
            bool isNews = IsFailing && !IsShuttingDown;
            _lastFailure = null;
            return isNews;
        }
    }
}

namespace Etcd.Bench.AppHost;

/// <summary>One kind of AppHost, in one version.</summary>
internal interface IAppHostRun
{
    /// <summary>Builds it, and measures its first start.</summary>
    Task PrepareAsync(CancellationToken stop);

    /// <summary>Measures one later start.</summary>
    Task MeasureAsync(CancellationToken stop);
}

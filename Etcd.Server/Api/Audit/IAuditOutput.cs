namespace Etcd.Server.Api.Audit;

/// <summary>The destination of audit records. Thread-safe. Disposal waits briefly for the records that are still queued.</summary>
internal interface IAuditOutput : IDisposable
{
    /// <summary>Takes a line, including its line break. Never waits for I/O, and never throws.</summary>
    void Add(byte[] line);
}

namespace Etcd.Server.Storage;

/// <summary>The size of the store. Any thread; a call may take some microseconds.</summary>
internal interface IStoreSize
{
    /// <summary>Bytes that the store takes up, including free space that it holds. The quota applies to this.</summary>
    long SizeBytes { get; }
}

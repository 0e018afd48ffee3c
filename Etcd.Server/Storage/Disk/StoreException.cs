namespace Etcd.Server.Storage.Disk;

/// <summary>Why a store's folder is refused, or a record cannot be read.</summary>
internal enum StoreError
{
    /// <summary>Another process, or another member in this process, holds the folder.</summary>
    Locked,

    /// <summary>A version unknown to this one wrote it.</summary>
    UnknownVersion,

    /// <summary>It belongs to another member or another cluster.</summary>
    Foreign,

    /// <summary>Durable bytes have changed, or a file is missing.</summary>
    Corrupt,
}

/// <summary>A store's folder was refused, with nothing written to it, or a read found corrupt bytes.</summary>
internal sealed class StoreException : IOException
{
    /// <summary>Describes an error that concerns the folder or a whole file.</summary>
    public StoreException(StoreError error, string message, string file)
        : base($"{message}: {file}")
    {
        Error = error;
        File = file;
    }

    /// <summary>Describes an error at one position in a file.</summary>
    public StoreException(StoreError error, string message, string file, long offset)
        : base($"{message}: in file '{file}' at position: {offset}")
    {
        Error = error;
        File = file;
        Offset = offset;
    }

    public StoreError Error { get; }

    public string File { get; }

    /// <summary>The position in the file, if the error has one.</summary>
    public long? Offset { get; }
}

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>The data that etcd left in a folder cannot be taken over and is unchanged. The message states the cause and a remedy.</summary>
internal sealed class TakeOverException : IOException
{
    /// <param name="cause">The problem.</param>
    /// <param name="remedy">Advice for the operator.</param>
    /// <param name="inner">The underlying exception.</param>
    public TakeOverException(string cause, string remedy, Exception? inner = null)
        : base($"{cause}. {remedy}", inner)
    {
    }
}

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>The data that etcd left in a folder cannot be taken over and is unchanged. The message states the cause and a remedy.</summary>
/// <param name="cause">The problem.</param>
/// <param name="remedy">Advice for the operator.</param>
/// <param name="inner">The underlying exception.</param>
internal sealed class TakeOverException(string cause, string remedy, Exception? inner = null)
    : IOException($"{cause}. {remedy}", inner);

namespace Etcd.Server.Storage.Times;

/// <summary>The revisions of one second: those from <see cref="First"/> up to the next row's first.</summary>
/// <param name="First">The first revision.</param>
/// <param name="Second">When they were written, in Unix time.</param>
/// <param name="Untimed">
/// The first of them whose time is not in the log, as in the entries of etcd; 0 if there is none. From it on,
/// revisions were written in this second or later, up to the next row's second.
/// </param>
internal readonly record struct TimeRow(long First, long Second, long Untimed = 0);

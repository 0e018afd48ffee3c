using System.Collections.Concurrent;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Tracks the enclosing folders whose history the user may be able to read. Every denied call appears in the audit log, so a
/// denied read is never repeated. Thread-safe.
/// </summary>
internal sealed class ParentFolders(string prefix)
{
    private readonly ConcurrentDictionary<string, bool> _isDenied = new(HistoryKeys.ParentsOf(prefix).Select(static p => KeyValuePair.Create(p, false)));

    public IEnumerable<string> Readable => HistoryKeys.ParentsOf(prefix).Where(parent => !_isDenied[parent]);

    public bool HasDenied => _isDenied.Values.Contains(true);

    public void NoteDenied(string parent) => _isDenied[parent] = true;
}

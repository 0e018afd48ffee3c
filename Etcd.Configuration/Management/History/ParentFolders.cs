using System.Collections.Concurrent;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>The enclosing folders whose history is worth asking for. Every denied call is in the audit log, so none is repeated. Thread-safe.</summary>
internal sealed class ParentFolders(string prefix)
{
    private readonly ConcurrentDictionary<string, bool> _isDenied = new(HistoryKeys.ParentsOf(prefix).Select(static p => KeyValuePair.Create(p, false)));

    public IEnumerable<string> Readable => HistoryKeys.ParentsOf(prefix).Where(parent => !_isDenied[parent]);

    public bool HasDenied => _isDenied.Values.Contains(true);

    public void NoteDenied(string parent) => _isDenied[parent] = true;
}

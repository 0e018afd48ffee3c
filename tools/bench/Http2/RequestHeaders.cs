using System.Text;
using Etcd.Bench.Http2.Hpack;

namespace Etcd.Bench.Http2;

/// <summary>
/// The header blocks of one connection's requests. The first request sends the five fields that are not in the static table as literals, which the
/// server adds to its dynamic table; so does the first request of each further method with its path. Each later request is seven bytes of indexes. If
/// the server's table is too small for that, every request sends literals.
/// </summary>
internal sealed class RequestHeaders(string authority, params string[] paths)
{
    private const string UserAgent = "etcd-bench/1.0";
    private static readonly int NewestIndex = StaticTable.Count + 1;

    // Authority, content type, te and user agent: the fields that all methods share.
    private const int SharedFields = 4;

    private readonly byte[]?[] _repeated = new byte[]?[paths.Length];
    private readonly List<int> _inTable = [];
    private bool? _useTable;

    /// <summary>The dynamic table size that indexes require: the sizes of the fields as defined by RFC 7541, section 4.1.</summary>
    public int TableSizeMin { get; } = ":authoritycontent-typeteuser-agent".Length + authority.Length + "application/grpc".Length + "trailers".Length
        + UserAgent.Length + (SharedFields * 32) + paths.Sum(path => ":path".Length + path.Length + 32);

    /// <summary>Ends each block, as a literal; null for none.</summary>
    public string? Token { get; init; }

    /// <summary>The block of the connection's next request.</summary>
    /// <param name="path">The index of its path.</param>
    /// <param name="tableSize">The size of the server's dynamic table. That at the first request counts.</param>
    public byte[] Next(int path, int tableSize)
    {
        bool first = _useTable is null;
        _useTable ??= tableSize >= TableSizeMin;
        if (_repeated[path] is { } known)
            return known;
        if (_useTable.Value)
            return AddToTable(path, first);
        _repeated[path] = Literals(path, 0x00, 4, resizeToZero: false);
        return first ? Literals(path, 0x00, 4, resizeToZero: true) : _repeated[path]!;
    }

    private byte[] AddToTable(int path, bool first)
    {
        _inTable.Add(path);
        foreach (int known in _inTable)
            _repeated[known] = Indexes(known);
        if (first)
            return Literals(path, 0x40, 6, resizeToZero: false);
        ByteBuffer block = Start();
        Literal(block, 0x40, 6, StaticTable.Path, null, paths[path]);
        WriteSharedIndexes(block);
        return End(block);
    }

    private byte[] Literals(int path, byte literalBits, int prefixBits, bool resizeToZero)
    {
        ByteBuffer block = Start(resizeToZero);
        Literal(block, literalBits, prefixBits, StaticTable.Path, null, paths[path]);
        Literal(block, literalBits, prefixBits, StaticTable.Authority, null, authority);
        Literal(block, literalBits, prefixBits, StaticTable.ContentType, null, "application/grpc");
        Literal(block, literalBits, prefixBits, 0, "te", "trailers");
        Literal(block, literalBits, prefixBits, StaticTable.UserAgent, null, UserAgent);
        return End(block);
    }

    private byte[] Indexes(int path)
    {
        int position = _inTable.IndexOf(path);
        int newerPaths = _inTable.Count - 1 - position;
        ByteBuffer block = Start();
        // The newest field has the lowest index. The first path is older than the shared fields, the others are newer.
        HpackInteger.Write(block, 0x80, 7, NewestIndex + newerPaths + (position == 0 ? SharedFields : 0));
        WriteSharedIndexes(block);
        return End(block);
    }

    private void WriteSharedIndexes(ByteBuffer block)
    {
        for (int age = SharedFields - 1; age >= 0; age--)
            HpackInteger.Write(block, 0x80, 7, NewestIndex + _inTable.Count - 1 + age);
    }

    private byte[] End(ByteBuffer block)
    {
        if (Token is not null)
            Literal(block, 0x00, 4, 0, "token", Token);
        return block.Written.ToArray();
    }

    private static ByteBuffer Start(bool resizeToZero = false)
    {
        var block = new ByteBuffer(256);
        // A reduced table size must be confirmed at the start of the next block (RFC 7541, section 4.2).
        if (resizeToZero)
            HpackInteger.Write(block, 0x20, 5, 0);
        HpackInteger.Write(block, 0x80, 7, StaticTable.MethodPost);
        HpackInteger.Write(block, 0x80, 7, StaticTable.SchemeHttp);
        return block;
    }

    private static void Literal(ByteBuffer block, byte literalBits, int prefixBits, int nameIndex, string? name, string value)
    {
        HpackInteger.Write(block, literalBits, prefixBits, nameIndex);
        if (name is not null)
            WriteString(block, name);
        WriteString(block, value);
    }

    private static void WriteString(ByteBuffer block, string text)
    {
        HpackInteger.Write(block, 0, 7, text.Length);
        block.Write(Encoding.ASCII.GetBytes(text));
    }
}

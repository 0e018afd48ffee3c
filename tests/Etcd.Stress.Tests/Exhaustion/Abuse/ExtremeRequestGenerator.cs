using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Etcd.Stress.Tests.Exhaustion.Abuse;

/// <summary>How a request is extreme.</summary>
internal enum Extreme
{
    /// <summary>It is short, and names as much of the store as it can.</summary>
    Amplifying,

    /// <summary>One field has nearly the maximum length.</summary>
    Large,

    /// <summary>Repeated fields fill it.</summary>
    Wide,

    /// <summary>It nests as deeply as the gateway allows.</summary>
    Deep,

    /// <summary>Unknown fields fill it.</summary>
    Unknown,
}

/// <summary>
/// Makes one extreme request from a message's descriptor. It knows only the names of the fields that point into the store. Each field keeps its
/// first random choice, so the elements of a list are alike, and their effects add up.
/// </summary>
internal sealed class ExtremeRequestGenerator(Random random, Extreme extreme, StoreShape shape, long revision, ulong index)
{
    private const int BytesMax = 1_400_000;

    private readonly Dictionary<(IDescriptor, bool), int> _choices = [];

    // A nested transaction may have what its parents leave of 128 operations.
    private readonly int[] _widths = extreme switch
    {
        Extreme.Wide => random.Next(3) switch { 0 => [64, 64], 1 => [42, 42, 42], _ => [32, 32, 32, 32] },
        Extreme.Deep => [.. Enumerable.Repeat(1, 44), 80],
        _ => [random.Next(3) == 0 ? 1 : 128],
    };

    private int _bytesLeft = BytesMax;
    private bool _hasLarge;
    private int _keys;

    public IMessage Make(MessageDescriptor type)
    {
        IMessage request = Make(type, depth: 0, isFirst: false);
        if (extreme != Extreme.Unknown)
            return request;

        using var padded = new MemoryStream();
        using var fields = new CodedOutputStream(padded);
        request.WriteTo(fields);
        for (int number = 5000; fields.Position < BytesMax; number++)
        {
            fields.WriteTag(number, WireFormat.WireType.Varint);
            fields.WriteBool(true);
        }

        fields.Flush();
        return type.Parser.ParseFrom(padded.ToArray());
    }

    private static bool Nests(FieldDescriptor field) => field.FieldType == FieldType.Message
        && field.MessageType.Fields.InDeclarationOrder().Any(f => f.FieldType == FieldType.Message && f.MessageType == field.ContainingType);

    private int Choose(IDescriptor what, int count, bool isFirst = false) =>
        _choices.TryGetValue((what, isFirst), out int made) ? made : _choices[(what, isFirst)] = random.Next(count);

    private IMessage Make(MessageDescriptor type, int depth, bool isFirst)
    {
        IMessage message = type.Parser.ParseFrom(ByteString.Empty);
        _bytesLeft -= 4;
        foreach (FieldDescriptor field in type.Fields.InDeclarationOrder())
        {
            if (field.IsRepeated)
                Fill((IList)field.Accessor.GetValue(message), field, depth);
            else if (field.RealContainingOneof is not { } oneof || field == Pick(oneof, depth, isFirst))
                field.Accessor.SetValue(message, ValueOf(field, depth));
        }

        // These combinations are invalid.
        foreach (string ignored in new[] { "value", "lease" })
        {
            if (type.FindFieldByName("ignore_" + ignored)?.Accessor.GetValue(message) is true)
                type.FindFieldByName(ignored).Accessor.Clear(message);
        }

        return message;
    }

    // Half of the lists begin with another kind of element, such as a put before the reads of its key.
    private FieldDescriptor Pick(OneofDescriptor oneof, int depth, bool isFirst) => (depth < _widths.Length ? oneof.Fields.FirstOrDefault(Nests) : null)
        ?? oneof.Fields[Choose(oneof, oneof.Fields.Count, isFirst && Choose(oneof.ContainingType, 2) == 0)];

    private void Fill(IList list, FieldDescriptor field, int depth)
    {
        bool isWanted = field.Name == "success" || (field.FieldType != FieldType.Message) || (depth == _widths.Length - 1 && Choose(field, 3) == 0);
        int count = !isWanted || depth >= _widths.Length ? 0 : field.FieldType == FieldType.Message ? _widths[depth] : extreme == Extreme.Wide ? int.MaxValue : 1;
        while (list.Count < count && _bytesLeft > 0)
            list.Add(field.FieldType == FieldType.Message ? Make(field.MessageType, depth + 1, isFirst: list.Count == 0) : ValueOf(field, depth));
    }

    private object ValueOf(FieldDescriptor field, int depth)
    {
        object value = field.FieldType switch
        {
            FieldType.Message => Make(field.MessageType, depth, isFirst: false),
            FieldType.Bytes => BytesOf(field),
            FieldType.String => TakesLarge(field) ? new string('x', LargeBytes()) : field.IsRepeated ? "" : NameOf(field),
            FieldType.Bool => field.Name == "count_only" ? Choose(field, 8) == 0 : Choose(field, 2) == 0,
            FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, field.EnumType.Values[Choose(field, field.EnumType.Values.Count)].Number),
            FieldType.Int64 => NumberOf(field),
            FieldType.UInt64 => field.Name == "index" ? index : (ulong)random.NextInt64(),
            _ => throw new NotSupportedException($"{field.FullName}: add its type here"),
        };
        _bytesLeft -= value switch { ByteString bytes => bytes.Length + 4, string text => text.Length + 2, IMessage or false or 0L => 0, _ => 4 };
        return value;
    }

    private bool TakesLarge(FieldDescriptor field)
    {
        bool takes = extreme == Extreme.Large && !_hasLarge && (field.Name is "value" or "blob" || Choose(field, 3) == 0);
        _hasLarge |= takes;
        return takes;
    }

    // Some names are refused at the maximum length, and stored at a shorter one.
    private int LargeBytes() => random.Next(4) == 0 ? 60_000 : BytesMax - 100_000;

    private ByteString BytesOf(FieldDescriptor field)
    {
        bool isPut = field.ContainingType.Name == "PutRequest";
        if (field.Name == "id")
            return ByteString.CopyFrom([.. Enumerable.Range(0, 16).Select(_ => (byte)random.Next(256))]);
        if (TakesLarge(field))
            return ByteString.CopyFromUtf8($"k/{random.Next()}".PadRight(LargeBytes(), 'x'));

        return field.Name switch
        {
            "key" => shape.Key(isPut || Choose(field, 3) == 0 ? _keys++ : 0),
            "range_end" => Choose(field, 4) switch { 0 => ByteString.Empty, 1 => shape.Key(Math.Max(2, shape.Keys / 50)), _ => StoreShape.End },
            "name" => ByteString.CopyFromUtf8(Choose(field, 2) == 0 ? "k" : "free"),
            _ => ByteString.Empty,
        };
    }

    private string NameOf(FieldDescriptor field) => Choose(field, 4) == 0 ? $"n{random.Next()}"
        : field.Name == "role" || field.ContainingType.Name.StartsWith("AuthRole", StringComparison.Ordinal) ? "r0"
        : field.Name == "service" ? "" : "u0";

    private long NumberOf(FieldDescriptor field) => field.Name switch
    {
        "ID" or "lease" => Choose(field, 4) == 0 ? 0 : StoreShape.FirstLease,
        "TTL" => 100_000,
        "limit" => Choose(field, 3) switch { 0 => 1, 1 => 5000, _ => 0 },
        "revision" when field.ContainingType.Name == "LogPosition" => revision,
        "revision" or "start_revision" => Choose(field, 2) == 0 ? 0 : Math.Max(1, revision - random.Next(500)),
        _ => 0,
    };
}

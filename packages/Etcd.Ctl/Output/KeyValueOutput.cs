using System.Text;
using Etcd.CommandLine.Output;
using Etcd.Protocol.Mvccpb;

namespace Etcd.Ctl.Output;

/// <summary>A key with its value, in each format.</summary>
internal static class KeyValueOutput
{
    /// <summary>A line for the key, and one for the value.</summary>
    public static void Simple(ByteOutput output, KeyValue pair, OutputOptions style)
    {
        if (!style.HasOnlyValues)
            WriteBytes(output, pair.Key.Span, style.IsHex);

        WriteBytes(output, pair.Value.Span, style.IsHex);
    }

    /// <summary>Writes a line for each field.</summary>
    /// <param name="output">Receives the lines.</param>
    /// <param name="pair">The key-value.</param>
    /// <param name="style">The output options.</param>
    /// <param name="prefix">The prefix of the field names: Prev for a previous key-value.</param>
    public static void Fields(ByteOutput output, KeyValue pair, OutputOptions style, string prefix = "")
    {
        output.WriteLine($"\"{prefix}Key\" : {GoText.Quote(pair.Key.Span)}");
        output.WriteLine($"\"{prefix}CreateRevision\" : {GoText.Number(pair.CreateRevision)}");
        output.WriteLine($"\"{prefix}ModRevision\" : {GoText.Number(pair.ModRevision)}");
        output.WriteLine($"\"{prefix}Version\" : {GoText.Number(pair.Version)}");
        output.WriteLine($"\"{prefix}Value\" : {GoText.Quote(pair.Value.Span)}");
        output.WriteLine($"\"{prefix}Lease\" : {(style.IsHex ? GoText.Hex16(pair.Lease) : GoText.Number(pair.Lease))}");
    }

    /// <summary>Writes the key-value's JSON properties.</summary>
    public static void Json(GoJson json, KeyValue pair)
    {
        json.Bytes("key", pair.Key.Span);
        json.Number("create_revision", pair.CreateRevision);
        json.Number("mod_revision", pair.ModRevision);
        json.Number("version", pair.Version);
        json.Bytes("value", pair.Value.Span);
        json.Number("lease", pair.Lease);
    }

    private static void WriteBytes(ByteOutput output, ReadOnlySpan<byte> bytes, bool isHex)
    {
        if (!isHex)
        {
            output.WriteLine(bytes);
            return;
        }

        var text = new StringBuilder(bytes.Length * 4);
        foreach (byte b in bytes)
            text.Append(@"\x").Append(b.ToString("x2", null));

        output.WriteLine(text.ToString());
    }
}

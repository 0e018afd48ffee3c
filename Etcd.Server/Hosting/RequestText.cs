using System.Collections;
using System.Globalization;
using System.Text;
using Etcd.Server.Api.Provisioning;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Etcd.Server.Hosting;

/// <summary>
/// Requests as log text, in etcd's form: <c>put:&lt;key:"a" value_size:3&gt;</c>. Values appear only by size. Passwords, their hashes and (unlike in
/// etcd) tokens never appear.
/// </summary>
internal static class RequestText
{
    /// <summary>A transaction may be as large as a request, but nobody reads all of it in a log.</summary>
    private const int CharactersMax = 4096;

    /// <summary>Formats a message, truncated if it is very long.</summary>
    public static string Of(IMessage message)
    {
        var text = new StringBuilder();
        Append(text, message);
        return text.Length <= CharactersMax ? text.ToString() : text.ToString(0, CharactersMax) + "...";
    }

    private static void Append(StringBuilder text, IMessage message)
    {
        foreach (FieldDescriptor field in message.Descriptor.Fields.InDeclarationOrder())
        {
            if (text.Length > CharactersMax)
                return;

            object? value = IsSet(message, field) ? field.Accessor.GetValue(message) : null;
            foreach (object item in value is IList list ? list : value is null ? Array.Empty<object>() : new[] { value })
                Append(text, field, item);
        }
    }

    private static bool IsSet(IMessage message, FieldDescriptor field) => field switch
    {
        _ when IsSecret(field) || (ManagedUserRecord.IsIn(message) && field.FieldType != FieldType.String) => false,
        { ContainingOneof: { } one } => one.Accessor.GetCaseFieldDescriptor(message) == field,
        { IsRepeated: true } => true,
        _ => field.Accessor.GetValue(message) switch
        {
            null => false,
            ByteString bytes => bytes.Length > 0,
            string word => word.Length > 0,
            bool flag => flag,
            Enum choice => Convert.ToInt32(choice, CultureInfo.InvariantCulture) != 0,
            IMessage => true,
            var number => Convert.ToDouble(number, CultureInfo.InvariantCulture) != 0,
        },
    };

    private static bool IsSecret(FieldDescriptor field) => field.FieldType != FieldType.Message
        && (field.Name.Contains("password", StringComparison.OrdinalIgnoreCase) || field.Name.Contains("token", StringComparison.OrdinalIgnoreCase));

    private static void Append(StringBuilder text, FieldDescriptor field, object value)
    {
        text.Append(text.Length > 0 && text[^1] != '<' ? " " : "").Append(field.Name);
        switch (value)
        {
            case ByteString bytes when field.Name == "value":
                text.Append(CultureInfo.InvariantCulture, $"_size:{bytes.Length}");
                break;
            case ByteString bytes:
                AppendQuoted(text.Append(':'), bytes.Span);
                break;
            case string word:
                AppendQuoted(text.Append(':'), Encoding.UTF8.GetBytes(word));
                break;
            case bool:
                text.Append(":true");
                break;
            case Enum choice:
                int number = Convert.ToInt32(choice, CultureInfo.InvariantCulture);
                text.Append(':').Append(field.EnumType.FindValueByNumber(number)?.Name ?? number.ToString(CultureInfo.InvariantCulture));
                break;
            case IMessage inner:
                text.Append(":<");
                Append(text, inner);
                text.Append('>');
                break;
            default:
                text.Append(CultureInfo.InvariantCulture, $":{value}");
                break;
        }
    }

    private static void AppendQuoted(StringBuilder text, ReadOnlySpan<byte> bytes)
    {
        text.Append('"');
        foreach (byte b in bytes[..Math.Min(bytes.Length, CharactersMax)])
        {
            _ = b switch
            {
                (byte)'"' or (byte)'\\' => text.Append('\\').Append((char)b),
                >= 0x20 and < 0x7f => text.Append((char)b),
                _ => text.Append('\\').Append(Convert.ToString(b, 8).PadLeft(3, '0')),
            };
        }

        text.Append('"');
    }
}

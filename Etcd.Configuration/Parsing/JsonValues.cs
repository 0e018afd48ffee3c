using System.Text.Json;

namespace Etcd.Configuration.Parsing;

/// <summary>
/// Reads JSON as .NET's provider for appsettings.json does: comments and trailing commas are allowed, null is a setting without a value, an empty
/// list is an empty text, and an empty object has no value. In addition, the document may be another JSON value than an object, where that has a
/// name.
/// </summary>
internal static class JsonValues
{
    private static readonly JsonDocumentOptions Options = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <exception cref="FormatException">The value is not valid JSON, or its outermost value is not allowed.</exception>
    public static DocumentSettings Read(string json, DocumentRoot allowed = DocumentRoot.Any, bool isFile = false)
    {
        try
        {
            using var document = JsonDocument.Parse(json, Options);
            var settings = new DocumentSettings(allowed, isFile);
            RequireTop(document.RootElement.ValueKind, settings);
            Visit(document.RootElement, "", settings);
            return settings;
        }
        catch (JsonException e)
        {
            // Do not attach the cause: its message may contain a part of the value, and causes are logged.
            throw new FormatException($"it is not valid JSON at line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}");
        }
        catch (InvalidOperationException)
        {
            // The parser accepts escapes such as \uD800, but no text can hold them.
            throw new FormatException("it has an invalid escape sequence");
        }
    }

    private static void RequireTop(JsonValueKind kind, DocumentSettings settings)
    {
        (DocumentRoot top, string found) = kind switch
        {
            JsonValueKind.Object => (DocumentRoot.Object, "an object"),
            JsonValueKind.Array => (DocumentRoot.Collection, "a list"),
            JsonValueKind.String => (DocumentRoot.Any, "a text"),
            JsonValueKind.Number => (DocumentRoot.Any, "a number"),
            JsonValueKind.Null => (DocumentRoot.Any, "null"),
            _ => (DocumentRoot.Any, "true or false"),
        };
        settings.RequireRoot(top, found);
    }

    private static void Visit(JsonElement element, string name, DocumentSettings settings)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                VisitObject(element, name, settings);
                break;
            case JsonValueKind.Array:
                VisitArray(element, name, settings);
                break;
            case JsonValueKind.Null:
                settings.Add(name, null);
                break;
            default:
                settings.Add(name, element.ToString());
                break;
        }
    }

    private static void VisitObject(JsonElement element, string name, DocumentSettings settings)
    {
        foreach (JsonProperty property in element.EnumerateObject())
            Visit(property.Value, settings.Property(name, property.Name), settings);

        if (element.GetPropertyCount() == 0 && name.Length != 0)
            settings.Add(name, null);
    }

    private static void VisitArray(JsonElement element, string name, DocumentSettings settings)
    {
        settings.Lists.Add(name);
        int index = 0;
        foreach (JsonElement item in element.EnumerateArray())
            Visit(item, DocumentSettings.Element(name, index++), settings);
        if (index == 0)
            settings.Add(name, "");
    }
}

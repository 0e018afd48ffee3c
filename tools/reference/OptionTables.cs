using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Xml.Linq;
using Etcd.Client;
using Etcd.Configuration;
using static Etcd.Reference.Markdown;

namespace Etcd.Reference;

/// <summary>The SDK's options, from their types, default values and XML comments.</summary>
internal static class OptionTables
{
    private static readonly Assembly[] Packages =
    [
        Assembly.Load("Etcd.Client"), Assembly.Load("Etcd.Client.Hosting"), Assembly.Load("Etcd.Configuration"),
        Assembly.Load("Etcd.Configuration.Hosting"), Assembly.Load("Etcd.Testing"),
    ];

    // The packages share source files, whose internal members have the same ID.
    private static readonly ILookup<string?, XElement> Comments = Packages
        .SelectMany(static package => XDocument.Load(Path.ChangeExtension(package.Location, ".xml"), LoadOptions.PreserveWhitespace).Descendants("member"))
        .ToLookup(static member => (string?)member.Attribute("name"));

    public static string Generate()
    {
        IEnumerable<Type> types = Packages.SelectMany(static package => package.ExportedTypes.Where(IsOptions).OrderBy(static type => type.Name));
        return $"""
            ## Connection string keys

            {string.Join(", ", ConnectionStringKeys().Select(Code))}

            {string.Join("\n\n", types.Select(Section))}
            """;
    }

    // The parser lists them when it refuses a key.
    private static string[] ConnectionStringKeys()
    {
        try
        {
            EtcdClientOptions.Parse("Unknown=1");
        }
        catch (FormatException refusal)
        {
            return refusal.Message.Split("Known keys: ")[1].TrimEnd('.').Split(", ");
        }

        throw new UnreachableException();
    }

    private static bool IsOptions(Type type)
    {
        bool isNamedSo = type.Name.EndsWith("Options", StringComparison.Ordinal) || type.Name.EndsWith("Settings", StringComparison.Ordinal);
        return (isNamedSo && !type.IsAbstract) || type == typeof(EtcdConfigurationSource);
    }

    private static string Section(Type type)
    {
        object? defaults = Activator.CreateInstance(type);
        IEnumerable<string[]> rows =
            from property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            select new[] { Code(property.Name), Code(Format(property.GetValue(defaults))), Describe($"P:{property.DeclaringType}.{property.Name}") };
        return $"## {type.Name}\n\n{Describe($"T:{type}")}\n\n{Table(["Option", "Default", "Meaning"], rows)}";
    }

    private static string? Format(object? value) => value switch
    {
        bool isOn => isOn ? "true" : "false",
        TimeSpan time when time == Timeout.InfiniteTimeSpan => nameof(Timeout.InfiniteTimeSpan),
        // An instance's default name is that of the process that generates this page.
        string name when name.StartsWith(Environment.MachineName + "/", StringComparison.Ordinal) => null,
        IFormattable plain => plain.ToString(null, CultureInfo.InvariantCulture),
        _ => value as string,
    };

    private static string Describe(string id)
    {
        XElement comment = Comments[id].Single();
        return OneLine(string.Join(' ', comment.Elements("summary").Concat(comment.Elements("remarks")).Select(Render)));
    }

    private static string Render(XNode node) => node switch
    {
        XText text => Text(text.Value),
        XElement { Name.LocalName: "c" or "code" } code => Code(code.Value),
        XElement element when element.Attribute("cref") is { } target => Code(target.Value.Split('(', '`')[0].Split('.')[^1]),
        XElement element when element.Attribute("langword") is { } keyword => Code(keyword.Value),
        XElement element => string.Concat(element.Nodes().Select(Render)),
        _ => "",
    };
}

using System.Text.Json;
using Etcd.Client.Hosting;
using Etcd.TestKit;

namespace Etcd.Client.Tests.Hosting;

/// <summary>Goal: code, schema and docs/client.md name the same section and the same settings, each of which exists.</summary>
public sealed class SchemaTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "Etcd.Client.Hosting");

    [Fact]
    public void The_schema_has_the_settings_and_no_others()
    {
        using var schema = JsonDocument.Parse(File.ReadAllText(Path.Combine(Folder, "ConfigurationSchema.json")));
        JsonElement section = schema.RootElement;
        foreach (string name in EtcdClientSettings.SectionName.Split(':'))
            section = section.GetProperty("properties").GetProperty(name);

        var inSchema = Leaves(section, "").ToDictionary();
        IEnumerable<string> inCode = typeof(EtcdClientSettings).GetProperties().Select(property => property.Name).Union(SectionTests.OptionPaths);

        Assert.Equal(inCode.Order(), inSchema.Keys.Order());
        Assert.All(inSchema, setting => Assert.Equal(TypeOf(setting.Key), setting.Value.GetProperty("type").ToString().Replace(" ", "").ReplaceLineEndings("")));

        Assert.True(typeof(EtcdClientSettings).IsSealed);
    }

    [Fact]
    public void The_guide_names_the_section_of_the_code()
    {
        string guide = File.ReadAllText(Path.Combine(Repository.Root, "docs", "client.md"));
        using var example = JsonDocument.Parse(guide.Split("```json")[1].Split("```")[0]);
        JsonElement section = example.RootElement;
        foreach (string name in EtcdClientSettings.SectionName.Split(':'))
            section = section.GetProperty(name);

        Assert.Contains(EtcdClientSettings.SectionName, guide, StringComparison.Ordinal);
        Assert.All(section.EnumerateObject(), property => Assert.NotNull(typeof(EtcdClientSettings).GetProperty(property.Name) ?? typeof(EtcdClientOptions).GetProperty(property.Name)));
        Assert.NotEmpty(section.EnumerateObject());
    }

    private static IEnumerable<(string, JsonElement)> Leaves(JsonElement section, string path) =>
        section.GetProperty("properties").EnumerateObject().SelectMany(property =>
            property.Value.TryGetProperty("properties", out _) ? Leaves(property.Value, $"{property.Name}:") : [(path + property.Name, property.Value)]);

    private static string TypeOf(string setting)
    {
        Type type = new[] { typeof(EtcdClientSettings), typeof(EtcdClientOptions), typeof(EtcdRetryOptions), typeof(EtcdTlsOptions) }
            .Select(owner => owner.GetProperty(setting.Split(':')[^1])?.PropertyType).First(found => found is not null)!;
        type = Nullable.GetUnderlyingType(type) ?? type;
        return type == typeof(bool) ? "boolean"
            : type == typeof(IList<string>) ? """["array","string"]"""
            : type == typeof(int) || type == typeof(long) ? "integer"
            : type == typeof(TimeSpan) ? """["string","number"]"""
            : "string";
    }
}

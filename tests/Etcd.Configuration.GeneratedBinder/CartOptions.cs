using System.ComponentModel.DataAnnotations;

namespace Etcd.Configuration.GeneratedBinder;

public sealed class CartOptions
{
    [Range(1, 100)]
    public int Limit { get; set; } = 1;

    public IList<string> Countries { get; } = [];

    public override string ToString() => $"{Limit} to {string.Join(',', Countries)}";
}

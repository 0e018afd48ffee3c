namespace Service;

/// <summary>Settings that the service validates.</summary>
internal sealed class Limits
{
    public int MaxItems { get; set; } = 1;
}

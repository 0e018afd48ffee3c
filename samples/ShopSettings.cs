using System.ComponentModel.DataAnnotations;

namespace Samples;

/// <summary>Settings of all three services: the keys below config/common/Shop/ in etcd. Each may change at any time.</summary>
internal sealed class ShopSettings
{
    /// <summary>The price of everything in the shop. The orders service puts it into each order.</summary>
    [Range(1.0, 999.0)]
    public decimal Price { get; set; } = 25;

    /// <summary>How many seconds the scheduler waits before it ships the next orders.</summary>
    [Range(0.1, 60.0)]
    public double ShipEvery { get; set; } = 2;

    /// <summary>The color of the page.</summary>
    [Required]
    public string Color { get; set; } = "teal";
}

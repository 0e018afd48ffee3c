using System.ComponentModel.DataAnnotations;

namespace Orders;

/// <summary>The keys below config/Orders/Payment/ in etcd.</summary>
internal sealed class PaymentSettings
{
    /// <summary>The currency of new orders. Validation knows what a code looks like, but only the payment provider knows which it accepts.</summary>
    [Required]
    [RegularExpression("[A-Z]{3}")]
    public string Currency { get; set; } = "EUR";
}

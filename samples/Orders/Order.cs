namespace Orders;

/// <summary>An order, as it is stored in etcd.</summary>
/// <param name="Number">The customer's first order has number 1, the next one 2, and so on.</param>
/// <param name="Price">The price when it was placed.</param>
/// <param name="Currency">The currency of the price.</param>
/// <param name="PaidAt">The host of the payment provider.</param>
/// <param name="Fence">The lock's fencing revision. Each holder of a customer's lock has a higher one than the holder before.</param>
internal sealed record Order(int Number, decimal Price, string Currency, string? PaidAt, long Fence);

/// <summary>The response to a placed order.</summary>
/// <param name="Number">The order's number.</param>
/// <param name="Price">Its price.</param>
/// <param name="Currency">The currency of the price.</param>
/// <param name="PaidAt">The host of the payment provider.</param>
/// <param name="Revision">An etcd revision that contains the order.</param>
internal sealed record Receipt(int Number, decimal Price, string Currency, string? PaidAt, long Revision);

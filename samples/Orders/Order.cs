namespace Orders;

/// <summary>An order, as etcd has it.</summary>
/// <param name="Number">The customer's first order has number 1, the next one 2, and so on.</param>
/// <param name="Price">The price when it was placed.</param>
/// <param name="Currency">The currency of the price.</param>
/// <param name="Fence">The lock's fencing revision. Each holder of a customer's lock has a higher one than the holder before.</param>
internal sealed record Order(int Number, decimal Price, string Currency, long Fence);

/// <summary>The answer to a caller.</summary>
/// <param name="Number">The order's number.</param>
/// <param name="Price">Its price.</param>
/// <param name="Currency">The currency of the price.</param>
/// <param name="Revision">The revision of etcd that has it.</param>
internal sealed record Receipt(int Number, decimal Price, string Currency, long Revision);

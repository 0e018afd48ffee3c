namespace Orders;

/// <summary>Stands in for another company's service, whose rules no validator here can know.</summary>
/// <param name="url">Its address. Like most clients, this gets it once, at startup.</param>
internal sealed class PaymentProvider(Uri url)
{
    /// <summary>Returns who has authorized the payment.</summary>
    /// <exception cref="PaymentRefusedException">The provider does not accept the currency.</exception>
    public string Authorize(string currency) =>
        currency is "EUR" or "GBP" or "USD" ? url.Host : throw new PaymentRefusedException($"The payment provider does not accept {currency}.");
}

internal sealed class PaymentRefusedException(string message) : Exception(message);

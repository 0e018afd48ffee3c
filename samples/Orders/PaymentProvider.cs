namespace Orders;

/// <summary>Stands in for another company's service, whose rules no validator here can know.</summary>
internal static class PaymentProvider
{
    /// <exception cref="PaymentRefusedException">The provider does not accept the currency.</exception>
    public static void Authorize(string currency)
    {
        if (currency is not ("EUR" or "GBP" or "USD"))
            throw new PaymentRefusedException($"The payment provider does not accept {currency}.");
    }
}

internal sealed class PaymentRefusedException(string message) : Exception(message);

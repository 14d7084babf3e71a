namespace AkkaKv.Node.Tests;

/// <summary>Takes and releases permits on behalf of requests that a test does not send.</summary>
internal static class AdmissionLoad
{
    public static bool TryEnter(this Admission admission, bool isExempt = false)
    {
        var permit = default(AdmissionPermit);
        return admission.TryEnter(ref permit, isExempt);
    }

    public static bool TryTake(this Admission admission, long bytes)
    {
        var permit = default(AdmissionPermit);
        return admission.TryTake(ref permit, bytes);
    }

    public static void Leave(this Admission admission, int requests = 1) => admission.Release(new AdmissionPermit(requests, Bytes: 0));
}

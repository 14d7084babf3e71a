using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A step of a restore has failed. Every step can safely be repeated.</summary>
internal sealed class RestoreException : Exception
{
    private RestoreException(string error, string message, bool isTransient)
        : base(message) => (Error, IsTransient) = (error, isTransient);

    /// <summary>The error code in the response.</summary>
    public string Error { get; }

    /// <summary>True if the step may succeed later without the operator's help.</summary>
    public bool IsTransient { get; }

    public static RestoreException Unavailable(string message) => new("RestoreUnavailable", message, isTransient: true);

    public static RestoreException Refused(string message, string error = "RestoreRefused") => new(error, message, isTransient: false);

    /// <summary>The restore would replace values, and the operator has not allowed that.</summary>
    public static RestoreException NotEmpty(string message) => Refused(message, "NotEmpty");

    /// <param name="step">What has failed, as a sentence without a period.</param>
    /// <param name="failure">The response to the step's request.</param>
    public static RestoreException Of(string step, RequestFailure failure) =>
        failure is BadRequest or ValueTooLarge
            ? Refused($"{step}. {failure.Message}", "KeyRejected")
            : Unavailable($"{step}. {failure.Message}");
}

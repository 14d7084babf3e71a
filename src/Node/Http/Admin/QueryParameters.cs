using System.Globalization;
using Microsoft.AspNetCore.Http.Features;

namespace AkkaKv.Node;

/// <summary>Reads the query of an admin route that accepts only its documented parameters.</summary>
internal static class QueryParameters
{
    public static RequestTarget Of(HttpContext http, string path, params IEnumerable<ApiParameter> documented)
    {
        string[] parameters = [.. documented.Select(parameter => parameter.Name)];
        var raw = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (!RequestTarget.TryParse(raw, path, out var target, out var error)) throw new BadHttpInput(error);
        return target.FirstParameterNotIn(parameters) is { } unknown
            ? throw new BadHttpInput($"Unknown parameter '{unknown}'. Valid parameters: {string.Join(", ", parameters)}.")
            : target;
    }

    /// <summary>Returns null if the parameter is absent.</summary>
    public static long? NumberIn(RequestTarget target, string name, long maximum)
    {
        if (target.TextOf(name) is not { } text) return null;
        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= maximum
            ? number
            : throw new BadHttpInput($"'{name}' must be a whole number from 0 to {maximum}.");
    }
}

using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.Docs;

/// <summary>A project that the manual tells the reader to create with <c>dotnet new</c>.</summary>
/// <param name="Package">The package that it references, or null if it needs none.</param>
internal sealed partial record ManualProgram(string Name, string Template, string? Package)
{
    public static IReadOnlyList<ManualProgram> All { get; } =
    [
        .. from example in Example.All
        where example.Language == "sh"
        from command in Commands().Matches(example.Text)
        let package = command.Groups["package"]
        select new ManualProgram(command.Groups["name"].Value, command.Groups["template"].Value, package.Success ? package.Value : null),
    ];

    /// <summary>The command that creates its project.</summary>
    public string Command => $"dotnet new {Template} -o {Name}";

    /// <summary>The contents of the program's files, by their paths within the project.</summary>
    public IReadOnlyDictionary<string, string> Files =>
        Example
            .All.Where(example => example.File?.StartsWith($"{Name}/", StringComparison.Ordinal) == true)
            .ToDictionary(example => example.File![(Name.Length + 1)..], example => example.Text);

    [GeneratedRegex(
        @"^dotnet new (?<template>\w+) -o (?<name>\w+)$(\ndotnet add \k<name> package (?<package>[\w.]+)$)?",
        RegexOptions.Multiline
    )]
    private static partial Regex Commands();
}

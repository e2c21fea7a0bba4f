name: preflight/debloat
description: Removes preinstalled apps, and turns off telemetry and advertising.

inputs:
  user: {type: string, default: "", description: "the account to configure; defaults to the account that runs the task"}

tasks:
  # Store apps are named Publisher.App. The task names those that Windows refuses to remove.
  - name: Remove apps
    ignore_errors: true
    remove_appx_packages:
      packages:
        - name: "*Advertising*"
        - name: "*BingTranslator*"
        - name: "*BingWeather*"
        - name: "*Duolingo*"
        - name: "*EclipseManager*"
        - name: "*feedbackhub*"
        - name: "*Flipboard*"
        - name: "*FreshPaint*"
        - name: "*Microsoft.NetworkSpeedTest*"
        - name: "*PicsArt*"
        - name: "*windowscommunicationsapps*"
        - name: "*Wunderlist*"
        - name: "*ZuneMusic*"
        - name: 613EBCEA.PolarrPhotoEditorAcademicEdition
        - name: 7EE7776C.LinkedInforWindows
        - name: 89006A2E.AutodeskSketchBook
        - name: 9E2F88E3.Twitter
        - name: "*.ACGMediaPlayer"
        - name: ActiproSoftwareLLC.562882FEEB491
        - name: AdobeSystemsIncorporated.AdobePhotoshopExpress
        - name: Amazon.com.Amazon
        - name: AmazonVideo.PrimeVideo
        - name: "*.Asphalt8Airborne"
        - name: "*.CaesarsSlotsFreeCasino"
        - name: Clipchamp.Clipchamp
        - name: "*.COOKINGFEVER"
        - name: DB6EA5DB.CyberLinkMediaSuiteEssentials
        - name: Disney.37853FC22B2CE
        - name: "*.DisneyMagicKingdoms"
        - name: DolbyLaboratories.DolbyAccess
        - name: Drawboard.DrawboardPDF
        - name: "*.Facebook"
        - name: "*.FarmVille2CountryEscape"
        - name: "*.fitbit"
        - name: Fitbit.FitbitCoach
        - name: flaregamesGmbH.RoyalRevolt2
        - name: 828B5831.HiddenCity*
        - name: HULULLC.HULUPLUS
        - name: "*.iHeartRadio"
        - name: Facebook.Instagram*
        - name: KeeperSecurityInc.Keeper
        - name: king.com.*
        - name: "*.MarchofEmpires"
        - name: Microsoft.3DBuilder
        - name: Microsoft.549981C3F5F10
        - name: Microsoft.Appconnector
        - name: Microsoft.BingFinance
        - name: Microsoft.BingFoodAndDrink
        - name: Microsoft.BingHealthAndFitness
        - name: Microsoft.BingNews
        - name: Microsoft.BingSports
        - name: Microsoft.BingTravel
        - name: Microsoft.CommsPhone
        - name: Microsoft.ConnectivityStore
        - name: Microsoft.Copilot
        - name: Microsoft.GamingApp
        - name: Microsoft.GetHelp
        - name: Microsoft.Getstarted
        - name: Microsoft.Messaging
        - name: Microsoft.Microsoft3DViewer
        - name: Microsoft.MicrosoftJournal
        - name: Microsoft.MicrosoftOfficeHub
        - name: Microsoft.MicrosoftPowerBIForWindows
        - name: Microsoft.MicrosoftSolitaireCollection
        - name: Microsoft.MicrosoftStickyNotes
        - name: Microsoft.MinecraftUWP
        - name: Microsoft.MixedReality.Portal
        - name: Microsoft.News
        - name: Microsoft.Office.OneNote
        - name: Microsoft.Office.Sway
        - name: Microsoft.OfficeLens
        - name: Microsoft.OneConnect
        - name: Microsoft.OneDriveSync
        - name: Microsoft.PCManager
        - name: Microsoft.People
        - name: Microsoft.PowerAutomateDesktop
        - name: Microsoft.Print3D
        - name: Microsoft.ScreenSketch
        - name: Microsoft.SkypeApp
        - name: Microsoft.Todos
        - name: Microsoft.Wallet
        - name: Microsoft.Whiteboard
        - name: Microsoft.Windows.AIHub
        - name: Microsoft.Windows.DevHome
        - name: Microsoft.WindowsAlarms
        - name: Microsoft.WindowsCamera
        - name: Microsoft.WindowsFeedback
        - name: Microsoft.WindowsMaps
        - name: Microsoft.WindowsPhone
        - name: Microsoft.WindowsReadingList
        - name: Microsoft.WindowsSoundRecorder
        - name: Microsoft.Xbox.TCUI
        - name: Microsoft.XboxApp
        - name: Microsoft.XboxGameOverlay
        - name: Microsoft.XboxGamingOverlay
        - name: Microsoft.XboxIdentityProvider
        - name: Microsoft.XboxSpeechToTextOverlay
        - name: Microsoft.YourPhone
        - name: Microsoft.ZuneVideo
        - name: MicrosoftCorporationII.MicrosoftFamily
        - name: MicrosoftCorporationII.QuickAssist
        - name: MicrosoftTeams*
        - name: MSTeams
        - name: "*.Netflix"
        - name: "*.NYTCrossword"
        - name: PandoraMediaInc.29680B314EFC2
        - name: "*.Plex"
        - name: "*.Shazam"
        - name: Sidia.LiveWallpaper
        - name: "*.SlingTV"
        - name: SpotifyAB.SpotifyMusic
        - name: ThumbmunkeysLtd.PhototasticCollage
        - name: "*.TikTok"
        - name: "*.TuneInRadio"
        - name: 2414FC7A.Viber*
        - name: Windows.ContactSupport
        - name: "*.WinZipUniversal"
        - name: XINGAG.XING

  # OneDrive's uninstaller works only for the account that runs it. If user is another account, the
  # script therefore deletes that account's OneDrive program folder instead.
  - name: Remove OneDrive
    ignore_errors: true
    powershell:
      env: {WHO: "{{ user }}"}
      args: [remove]
      file: onedrive.ps1
      check_file: onedrive.ps1

  # OneDriveSetup installs OneDrive at an account's first sign-in.
  - name: Keep OneDrive from starting
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Run
      user: "{{ user }}"
      values: [{name: OneDrive, ensure: absent}, {name: OneDriveSetup, ensure: absent}]
      if_denied: warn

  # Most of these decide which data leaves the machine, so they are not cosmetic.
  - name: Set the policies of the machine
    for_each:
      - path: Policies\Microsoft\Windows\DataCollection
        values: {AllowTelemetry: 0}
      - path: Policies\Microsoft\Windows\System
        values: {PublishUserActivities: 0}
      - path: Policies\Microsoft\Windows\WindowsAI
        values: {DisableAIDataAnalysis: 1}
      - path: Policies\Microsoft\Windows\Windows Search
        values: {AllowCortana: 0}
        if_denied: warn
      - path: Policies\Microsoft\Windows\DeliveryOptimization
        values: {DODownloadMode: 0}
    registry:
      path: HKLM:\SOFTWARE\{{ item.path }}
      values: "{{ item.values }}"
      if_denied: "{{ item.if_denied | default('fail') }}"

  - name: Set what the account sees
    for_each:
      - path: Software\Microsoft\Windows\CurrentVersion\AdvertisingInfo
        values: {Enabled: 0}
      - path: Software\Microsoft\Windows\CurrentVersion\Privacy
        values: {TailoredExperiencesWithDiagnosticDataEnabled: 0}
      - path: Software\Microsoft\Siuf\Rules
        values: {NumberOfSIUFInPeriod: 0}
      - path: Software\Policies\Microsoft\Windows\WindowsCopilot
        values: {TurnOffWindowsCopilot: 1}
      - path: Software\Policies\Microsoft\Windows\Explorer
        values: {DisableSearchBoxSuggestions: 1}
      - path: Software\Microsoft\Windows\CurrentVersion\Explorer\Advanced
        values: {ShowCopilotButton: 0, Start_TrackProgs: 0, TaskbarMn: 0}
      - path: System\GameConfigStore
        values: {GameDVR_Enabled: 0}
      - path: Software\Microsoft\Windows\CurrentVersion\GameDVR
        values: {AppCaptureEnabled: 0}
    registry: {path: 'HKCU:\{{ item.path }}', user: "{{ user }}", values: "{{ item.values }}", if_denied: warn}
